/** The optional quorum device, which adds a vote: an arbiter, a shared disk or an HTTP object. */
import type { DiskAnswer, DiskRequest, HttpAnswer, HttpRequest, NodeInput, NodeStart } from '@systole/node';
import { type Instant, nodeIdOf } from '@systole/kernel';
import { type DeviceOptions, DiskWitness, HttpWitness } from '@systole/quorum';
import { Arbiter, type ArbiterParts } from './arbiter.ts';
import { arbiterResolver, type NameServer } from './arbiter-name.ts';
import { HttpObject } from './http-object.ts';
import type { Machine } from '../machines/machine.ts';
import { arbiterAddress } from '../network/network.ts';
import { WitnessDisk } from './witness-disk.ts';
import { type DeviceConnection, SimulatedArbiterConnection, SimulatedWitnessConnection } from './device-connection.ts';
import type { StoragePaths } from '../machines/storage-paths.ts';

/** A daemon that connects to the device. */
export interface Client {
  readonly machine: Machine;
  readonly start: Omit<NodeStart, 'now'>;
  readonly incarnation: number;
  /** Delivers a witness's response to this run of the daemon only, once its machine is not paused. */
  readonly hear: (toInputs: (now: Instant) => readonly NodeInput[]) => void;
}

export interface QuorumDevice {
  readonly arbiter?: Arbiter;
  /** Resolves the arbiter's name. */
  readonly nameServer?: NameServer;
  /** The paths to the witness. */
  readonly paths?: StoragePaths;
  /** The view recorded on the device, which later claimants must know. */
  readonly notedView: () => number;
  readonly connect: (client: Client) => DeviceConnection;
}

export interface QuorumDeviceParts extends ArbiterParts {
  readonly machines: readonly string[];
}

export function quorumDevice(device: DeviceOptions, parts: QuorumDeviceParts): QuorumDevice {
  const { seed, events, network, machines } = parts;
  switch (device.kind) {
    case 'arbiter': {
      const arbiter = new Arbiter(parts);
      const nameServer = { isDown: false };
      return {
        arbiter,
        nameServer,
        notedView: () => arbiter.notedView,
        connect: ({ machine, start: { configuration, ports }, incarnation }) => {
          const { clusterName: cluster, keys } = configuration.messaging;
          const { random, seal } = ports;
          const hasAddress = arbiterResolver(machine, nameServer);
          return new SimulatedArbiterConnection(
            { cluster, self: nodeIdOf(machine.name), keys, arbiters: 1, device, incarnation, seal, random },
            (datagram) => (hasAddress() ? network.unicast(machine.id, 0, arbiterAddress, datagram) : undefined),
          );
        },
      };
    }
    case 'disk': {
      const disk = new WitnessDisk(seed, events, machines);
      return {
        paths: disk.paths,
        notedView: () => disk.notedView,
        connect: ({ machine, incarnation, hear }) => {
          const core = new DiskWitness({ self: nodeIdOf(machine.name), incarnation, device });
          const connection: SimulatedWitnessConnection<DiskRequest, DiskAnswer> = new SimulatedWitnessConnection(
            core,
            (request) => disk.ask(machine, request, (answer) => hear((now) => connection.answered(answer, now))),
          );
          return connection;
        },
      };
    }
    case 'http': {
      const object = new HttpObject(seed, events);
      return {
        paths: object.paths,
        notedView: () => object.notedView,
        connect: ({ machine, start, incarnation, hear }) => {
          const cluster = start.configuration.messaging.clusterName;
          const core = new HttpWitness({ cluster, self: nodeIdOf(machine.name), incarnation, device });
          const connection: SimulatedWitnessConnection<HttpRequest, HttpAnswer> = new SimulatedWitnessConnection(
            core,
            (request) => object.ask(machine, request, (answer) => hear((now) => connection.answered(answer, now))),
          );
          return connection;
        },
      };
    }
  }
}
