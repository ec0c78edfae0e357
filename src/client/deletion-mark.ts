/** What the function of `update` returns to delete the key. */
export const DELETE: unique symbol = Symbol.for("synod.delete");
