/** The size limits of request bodies. Each route in `routes.ts` has one of them. */

export interface RequestLimit {
  readonly bytes: number;
  /** The items and fields of JSON, or the arguments, XML elements and XML attributes of a tool. They cost far more than bytes. */
  readonly values: number;
}

export const requestLimits = {
  /** A few names and options. */
  command: { bytes: 64 * 1024, values: 2000 },
  /** One service, whose parameters may have 1 MiB. */
  definition: { bytes: 2 * 1024 * 1024, values: 10_000 },
  /** A change has the old and the new value of a CIB of up to 16 MiB. A resource has about 30 values. */
  configuration: { bytes: 32 * 1024 * 1024, values: 1_000_000 },
} as const satisfies Readonly<Record<string, RequestLimit>>;

/** Levels of JSON. Code that reads a request is recursive, and the deepest rule that XML allows needs fewer. */
export const requestDepthMax = 256;
