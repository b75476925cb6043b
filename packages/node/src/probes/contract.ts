/** What a node and its host exchange about client probes. The host answers every effect with exactly one input. */
import type { ServiceSocket } from '@systole/cib';

export interface ProbeTarget {
  /** The member that should answer. */
  readonly node: string;
  /** A floating address that this member has. If it is absent, the probe goes to the member's own address. */
  readonly address?: string;
  readonly port: number;
  /** A health check to run over the connection, if it can run remotely. */
  readonly check?: string;
}

/** `rejected`: the health check got a server error. `error`: the observer could not try, for example for lack of a route. */
export type ProbeFailure = 'refused' | 'timeout' | 'unreachable' | 'rejected' | 'error';

/** `open`: only the connection was tested. `passed`: so was the health check. `denied`: the server turns this client's request away. */
export type ProbeOutcome = 'open' | 'passed' | 'denied' | ProbeFailure;

export interface SocketReading {
  /** The service's own sockets. Absent if the processes of any of its servers cannot be identified. */
  readonly sockets?: readonly ServiceSocket[];
  /** The TCP sockets of other programs, except SSH and Systole. One of them may pass clients on to the service. */
  readonly otherSockets?: readonly ServiceSocket[];
  /** The addresses on this machine's interfaces. */
  readonly addresses: readonly string[];
  /** The address at which the other members probe this one. */
  readonly nodeAddress?: string;
}

export type ProbeEffect = { readonly service: string; readonly id: number } & (
  | { readonly type: 'readSockets'; readonly node: string }
  | { readonly type: 'probeService'; readonly targets: readonly ProbeTarget[] }
);

export type ProbeInput = { readonly service: string; readonly id: number } & (
  | ({ readonly type: 'socketsRead' } & SocketReading)
  /** In the order of the targets. */
  | { readonly type: 'serviceProbed'; readonly outcomes: readonly ProbeOutcome[] }
);

/** This node's instance has been reloaded, and must be tested again. */
export interface ServiceReloaded {
  readonly type: 'serviceReloaded';
  readonly service: string;
}
