/**
 * Whether clients can reach an instance of a service. Its own node decides that from its sockets and the other members' probes,
 * and publishes the verdict in a transient attribute. The policy engine, the status and the alerts only read it.
 */

/**
 * - `pending`: the probes have no result yet.
 * - `no-observer`: no other member can test it.
 * - `no-port`: it has no known port.
 * - `udp-only`: it has a socket for the address, but no TCP port to test.
 * - `never-reached`: no probe has ever succeeded, which may be intended.
 * - `paused`: a probe has failed, and is repeated after a pause in case the probes have tripped a rate limit.
 * - `only-others-reached`: a standby has never been reached on a port on which another instance has.
 * - `floating-only`: a standby listens on the floating address, but not on its node's own.
 * - `no-socket`: a standby would have to open a socket when the address arrives, which no instance has been seen to do.
 * - `shared-address`: it has never listened on the floating address, where a reverse proxy or a colocated service may serve its clients.
 * - `denied`: it accepts connections, but turns away an HTTP check that used to pass, which may be intended.
 * - `failed-before`: it cannot be probed on this node now, and did not answer when it last had the floating address there.
 */
export type UnverifiedReason =
  | 'pending'
  | 'no-observer'
  | 'no-port'
  | 'udp-only'
  | 'never-reached'
  | 'paused'
  | 'only-others-reached'
  | 'floating-only'
  | 'no-socket'
  | 'shared-address'
  | 'denied'
  | 'failed-before';

export interface Unreachable {
  readonly state: 'unreachable';
  /**
   * `not-listening`: none of its sockets would answer on the floating address. `no-answer`: it has stopped answering the probes.
   * `http-error`: it accepts their connections, but fails their HTTP requests.
   */
  readonly reason: 'not-listening' | 'no-answer' | 'http-error';
  /** What was observed. */
  readonly cause: string;
  /** It has a floating address that has worked before, and now serves nobody there. */
  readonly isOutage?: true;
  /** A hot standby's address should go to another instance, if one can serve. */
  readonly isAvoided?: true;
  /** It has failed while it had the address, which cannot be tested again on a standby. */
  readonly isHeld?: true;
}

/** For the node that has the floating address, it is about that address. For a hot standby, it is about the node's own. */
export type Reachability =
  | {
      readonly state: 'reachable';
      /** For the floating address: the ports that have answered, as `80/tcp`, and the others that clients may use. */
      readonly verifiedPorts?: readonly string[];
      readonly unverifiedPorts?: readonly string[];
    }
  /** With `isAvoided`, another instance is reached where this one is not, and is preferred for the address. */
  | { readonly state: 'unverified'; readonly reason: UnverifiedReason; readonly isAvoided?: true }
  | Unreachable;

/** What a verdict covers. */
export interface VerdictScope {
  /** The floating addresses on the instance's node. */
  readonly addresses: readonly string[];
  /** Those of them to which no other node has ever connected. */
  readonly closed: readonly string[];
  /** The ports that clients may use, as `53/udp`. */
  readonly ports: readonly string[];
}

export type ReachabilityVerdict = Reachability & {
  /** The call id of the instance's latest start, promotion or probe. The verdict is about nothing that ran before. */
  readonly callId: number;
  /** Present while a procedure asks for verdicts. */
  readonly scope?: VerdictScope;
  /** The periodic probes do not cover this instance. It is still probed for as long as it fails its clients. */
  readonly isOnDemand?: true;
};

export type InstanceReachability = ReachabilityVerdict & { readonly service: string; readonly node: string };

export const isPendingVerdict = (verdict: Reachability | undefined): boolean =>
  verdict?.state === 'unverified' && (verdict.reason === 'pending' || verdict.reason === 'paused');

/** No probe succeeds, but a rate limit has not been ruled out yet. */
export const isPausedVerdict = (verdict: Reachability | undefined): boolean =>
  verdict?.state === 'unverified' && verdict.reason === 'paused';

/** Longer than a node takes to decide, if the probes have failed and then pause to rule out a rate limit. */
export const verdictWaitMaxMs = 120_000;

/** How long a pending verdict is awaited. The shorter time is enough even for an instance that opens no socket. */
export const verdictWaitMs = (verdict: Reachability | undefined): number =>
  isPausedVerdict(verdict) ? verdictWaitMaxMs : 45_000;

/** Whether the instance would serve no client, or fewer than another one. Losing only a secondary port to a firewall does not count. */
export const failsClients = (verdict: Reachability | undefined): verdict is Unreachable =>
  verdict?.state === 'unreachable' && (verdict.isAvoided === true || verdict.isOutage === true);

/** The impact, as one phrase. */
export const describeUnreachable = (service: string, node: string, { isOutage }: Unreachable): string =>
  isOutage === true ? `clients cannot connect to ${service} on ${node}` : `${service} is unreachable on ${node}`;
