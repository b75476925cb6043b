/** Opens the transport to the configured quorum device. */
import type { Random } from '@systole/kernel';
import { ArbiterTransport, type ArbiterTransportOptions } from './arbiter-transport.ts';
import type { QuorumDeviceTransport, QuorumDeviceEvents } from './device-transport.ts';
import { DiskWitnessTransport, type DiskWitnessTransportOptions } from './disk-transport.ts';
import { HttpWitnessTransport, type HttpWitnessTransportOptions } from './http-transport.ts';

/** Plain data that is passed to the thread. */
export type QuorumDeviceOptions =
  | ({ readonly kind: 'arbiter' } & ArbiterTransportOptions)
  | ({ readonly kind: 'disk' } & DiskWitnessTransportOptions)
  | ({ readonly kind: 'http' } & HttpWitnessTransportOptions);

export function openDevice(
  options: QuorumDeviceOptions,
  incarnation: number,
  random: Random,
  events: QuorumDeviceEvents,
): QuorumDeviceTransport {
  switch (options.kind) {
    case 'arbiter':
      return new ArbiterTransport(options, incarnation, random, events);
    case 'disk':
      return new DiskWitnessTransport(options, incarnation, events);
    case 'http':
      return new HttpWitnessTransport(options, incarnation, events);
  }
}

/** Whether an open transport can be kept. It follows key rotations by itself, and the votes are taken from the voter set. */
export function isSameDevice(one: QuorumDeviceOptions | undefined, other: QuorumDeviceOptions | undefined): boolean {
  const identity = (options: QuorumDeviceOptions | undefined): string | undefined =>
    options &&
    JSON.stringify({ ...options, keys: undefined, names: undefined, device: { ...options.device, votes: undefined } });
  return identity(one) === identity(other);
}
