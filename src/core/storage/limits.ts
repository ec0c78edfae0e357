/** Every limit and fixed size of the storage layer, with the reason for its value. Numbers that are part of a file format say so. */
import { formatOf, LEVEL_MAX } from "../../base/levels.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** The newest format that this build reads. A directory or a snapshot file bears the format of its cluster's level. */
export const FORMAT_VERSION = formatOf(LEVEL_MAX);
/** The format that last changed the layout of segments and snapshot files. Their heads bear it. */
export const LAYOUT_VERSION = 7;

/** The alignment of the log (format): a modern disk's sector, so that a write never touches a sector of the previous batch. */
export const BLOCK_BYTES = 4 * KIB;

/** A segment holds at least a header and a few batches. */
export const SEGMENT_BYTES_MIN = 32 * KIB;
export const SEGMENT_BYTES_MAX = 1024 * MIB;
export const SEGMENT_BYTES_DEFAULT = 16 * MIB;

/** Largest segment header: two configurations of the most members with long addresses and labels fit. */
export const SEGMENT_HEADER_MAX = 128 * KIB;

/** Largest body of one batch; a commit of a server's whole window is far smaller. A longer length in a header is damage. */
export const COMMIT_BYTES_MAX = 1024 * MIB;

/** The commit buffer is kept between commits up to this size. */
export const COMMIT_BUFFER_KEPT = 4 * MIB;

/** A start copies the live tail in batches of about this size, so that memory stays bounded. */
export const TAIL_BATCH_BYTES = MIB;

/** A lone batch that nothing followed for this long is sealed (STORAGE §2). */
export const SEAL_IDLE_MS = 5;
/** While commits are less than this apart, a batch waits as long for the next one, which saves its seal. */
export const SEAL_BUSY_MS = 100;
/** On a slow disk the wait is two commits' time, up to this. */
export const SEAL_WAIT_MS_MAX = 10_000;

/** Dead segments kept for later, as many as the log needs between two snapshots by default: filling new ones with zeros costs as much as the commits. */
export const SPARE_SEGMENTS_MAX = 8;
/** The same where space is low. */
export const SPARE_SEGMENTS_LOW = 2;

/** Zeros are written ahead in slices with a sync and a pause each: a large backlog slows every commit for seconds. */
export const PREFILL_SLICE_BYTES = 256 * KIB;
export const PREFILL_PAUSE_MS = 1;
/** The slice while a commit waits for the file. Each costs it two turns of a busy event loop, and many would look like a hanging disk. */
export const PREFILL_URGENT_BYTES = 4 * MIB;

/** A segment is read in windows of this size, unless all of it is needed and its end is known. */
export const READ_WINDOW_BYTES = MIB;

/** Largest chunk of a snapshot: one peer message. */
export const SNAPSHOT_CHUNK_MAX = MIB;
/** Most chunks of a snapshot: bounds the table at the end of the file. */
export const SNAPSHOT_CHUNKS_MAX = MIB;
/** A snapshot is synced each time this much was written, so that no large backlog stands before a commit of the log. */
export const SNAPSHOT_SYNC_BYTES = 4 * MIB;
/** A superseded snapshot that was read by a peer is kept this long after the last read, as is the log behind it. */
export const SNAPSHOT_SERVED_KEEP_MS = 40_000;

/** Less free space than this is low: no new values are accepted, promises still are. */
export const SPACE_RESERVE_DEFAULT = 64 * MIB;
/** How often free space is checked. */
export const SPACE_POLL_MS = 500;
