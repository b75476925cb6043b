/** What the members tell each other about a service, each in one private attribute. It changes only when a result does. */
import { type Binding, canonicalHost, type NodeFact, nodeFacts } from '@systole/cib';
import type { ProbeFailure, ProbeTarget } from './contract.ts';

/** By keys such as `10.0.0.100 443/tcp`. */
export type ServedPorts = Readonly<Record<string, Binding>>;

/** A running instance asks to be probed. */
export interface ProbeRequest {
  /** Changes whenever earlier results no longer apply: after a restart, a failed check, or a change of the other fields. */
  readonly serial: string;
  /** The call id of its start. */
  readonly callId: number;
  /** The floating addresses on its node's interfaces. */
  readonly addresses: readonly string[];
  readonly ports: readonly number[];
  readonly binding?: Binding;
  /** From a node with a floating address: the ports on which its sockets answer there, which a standby must not withdraw. */
  readonly served?: ServedPorts;
}

/**
 * A failure is listed only once it is confirmed.
 *
 * - `doubtful`: it was reached, but the latest attempt has failed.
 * - `paused`: the probes may have tripped a rate limit, and are repeated after a pause.
 */
export type ProbeResult = 'reached' | 'doubtful' | 'paused' | ProbeFailure;

export interface Observation {
  readonly serial: string;
  /** By endpoint. */
  readonly results: Readonly<Record<string, ProbeResult>>;
  /** An HTTP check that used to pass is now turned away. Its endpoint still counts as reached. */
  readonly isDenied?: true;
}

export interface ProbeReport {
  readonly request?: ProbeRequest;
  /** By the node of the instance. */
  readonly observations?: Readonly<Record<string, Observation>>;
  /** The endpoints that this member has reached at some time. */
  readonly known?: readonly string[];
  /** This member's instance has opened a socket for the floating address when the address arrived. */
  readonly bindsOnArrival?: true;
}

/** `10.0.0.100:80` for a floating address, and `n1:80` for a node's own. */
export const endpointOf = ({ node, address, port }: ProbeTarget): string =>
  `${address === undefined ? node : canonicalHost(address)}:${port}`;

export const isReached = (result: ProbeResult | undefined): boolean => result === 'reached' || result === 'doubtful';

/** An `error` is the observer's own. */
export const isFailure = (result: ProbeResult | undefined): result is Exclude<ProbeFailure, 'error'> =>
  result !== undefined && result !== 'error' && result !== 'paused' && !isReached(result);

/** The result for the request that a node has published last. */
export function resultOf(
  { observations }: ProbeReport,
  target: ProbeTarget,
  request: ProbeRequest | undefined,
): ProbeResult | undefined {
  const observation = observations?.[target.node];
  return request !== undefined && observation?.serial === request.serial
    ? observation.results[endpointOf(target)]
    : undefined;
}

export const probesFact = nodeFacts.probes as NodeFact<ProbeReport>;
