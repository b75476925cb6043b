/**
 * Serial number arithmetic for heartbeat numbers, whose 32-bit wire format wraps after 6.8 years at 50 ms. Returns the
 * full number nearest to `known` whose low 32 bits are `written`.
 */
export const nearestSerial = (written: number, known: number): number => known + ((written - known) | 0);
