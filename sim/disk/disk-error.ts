/** The only error that the simulated disk reports to a process; `code` is a POSIX name. */

export class DiskError extends Error {
  override readonly name = "DiskError";
  readonly code: string;

  constructor(code: string, path: string) {
    super(`${code}: ${path}`);
    this.code = code;
  }
}

/** Runs `effect`, and returns its DiskError or null. */
export function attempt(effect: () => void): DiskError | null {
  try {
    effect();
    return null;
  } catch (error) {
    if (error instanceof DiskError) {
      return error;
    }
    throw error;
  }
}
