/**
 * A data directory as format 3 left it, file by file, compressed: an identity, and a value accepted in slot 1 at ballot 3.1. It was written
 * by the code of that time. Must never be made anew: it shows that old directories open.
 */
export const FORMAT_3: Readonly<Record<string, string>> = {
  "synod-format": "H4sIAAAAAAACAyuuzMtPUUhJLElUSMksSk0uyS+q5ErLL8pNLFEw5gIA907h7h4AAAA=",
  "wal-00000001.log":
    "H4sIAAAAAAACA+3avS4EURiA4XNmaBCRLWmIfs2uv9ARJasgZAsRnR6JbOUeNKi4AQWVRCHRcQMqlyAqjURkY2wQ/yQSeZ7m5EzynWqa98zMVCvTE/Njk2kI" +
    "4SCEsHTUVr0ZGl6NIbfxsDT24fX9WwqzteWr0ZP2xYuWruaF2cPPzgEAAAC/Z6ZaGT+7W7l9bP74su878o4PIWzvD7Z+td8b57kIAAAAgD/t//O9vs6X/Z/k" +
    "ay3v//q/Abunce27/Z9cXx7vrM8NFOLU45MY0pikMY3tpfJwMStmxdLoSJaVurP3lWLyfKL80UQ5ps8n+j+a6I9N3g0AAAD+V/9v9m7t1fs/edLrab529vzs" +
    "fJ/5AQAAAAAAAAAAAAAAAAAAAAAAACCEe+Mq7cwAgAAA",
  "wal-00000002.log":
    "H4sIAAAAAAACA+3ZTyiDcRzH8ee3ZxzEWo4WkZLIPNv8yW5mO/gzkj/L3zmMRFwcCAeSg4u4SGoHOUguSuLg4OCirURiKVJOEs1FcRnaHtmTP7kp79fl2/d5" +
    "ns/v8DynT09DS22d01NeI0uSVC8kqb/DGc6PDJbrpJiJ6JDVXYkOEVvDl7tLI81Fqerujk01n9o42ntv3zN4Q0mmhI7GTfW53xJCkoVOFrIwWKylZsWsmC32" +
    "MkWxZCrfswhdfML6U8Iq5PiE7aeETeglAAAAAAD+sIaWWkf14sD6W+f/2Nvf+74xOvper02du46E5r62zwvNVM/Ty0IIX+WW8dE+9FDivQmalvJ9WSnTnTPX" +
    "B13bt265+HnupDf91D+fEcgOeCJJG60ZyzvdLq//0Ja8sDacmJOXG3RcjbUX7g+dHVyszvong3M9ns20hJTxUFXF3WFT1X1Nm6vw6ZpvCgAAAADAZ/2/ICuy" +
    "ou3/6g/tY+Pnua/6v5aOVwwAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA+AdeACUqbBQAgAAA",
};
