/** Splits a `dev_t` into major and minor number. Linux stores each of them in a lower and an upper bit field. */
export function deviceNumber(packed: bigint): readonly [major: number, minor: number] {
  const major = ((packed >> 8n) & 0xfffn) | ((packed >> 32n) & ~0xfffn);
  const minor = (packed & 0xffn) | ((packed >> 12n) & 0xffff_ff00n);
  return [Number(major), Number(minor)];
}
