/** Reports the services and standbys that clients cannot reach, and notes those that have never been reached. */
import type { ReachabilityRow, StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { commandFor, describeUnreachable, type ResourceNames, type UnverifiedReason } from '@systole/cib';
import { sh } from '@systole/kernel';

export const unverifiedTexts: Readonly<Record<UnverifiedReason, string>> = {
  pending: 'the first probes are in progress',
  'no-observer': 'no other node can probe it',
  'no-port': 'its port is not known',
  'udp-only': 'it listens on UDP only, which is not probed',
  'never-reached': 'no other node has ever been able to connect to it',
  paused: 'a probe has failed, and is repeated after a minute in case the probes have tripped a rate limit',
  'only-others-reached': 'other nodes have never been able to connect to it there, although they can on another node',
  'floating-only': 'it listens only on the floating address, which cannot be probed on a standby',
  'no-socket': 'it has no socket for the floating address, and has not been seen to open one when the address arrives',
  'shared-address':
    'it does not listen on the floating address, where a reverse proxy or a colocated service may serve its clients',
  denied: 'it now turns away the HTTP requests of another node, although the local health check passes',
  'failed-before': 'it did not answer when it was last probed on this node',
};

export const reachabilityFindings = ({
  reachability = [],
  resources,
}: Pick<StatusReport, 'reachability' | 'resources'>): readonly StatusFinding[] =>
  reachability.flatMap((row) => findingsOf(row, namesIn({ resources })));

/**
 * Whether a finding only notes that client access is not verified. That may be intended and permanent, so it does not replace the
 * verdict, such as "Cluster is healthy", which scripts search for.
 */
export const isUntestedNote = ({ code }: StatusFinding): boolean => code === 'service.unverified';

function findingsOf(row: ReachabilityRow, names: ResourceNames): readonly StatusFinding[] {
  const { service, node, hasAddress } = row;
  const about = { resource: service, node };
  const turnOff = sh`systole resource meta ${service} set client-probes false`;
  if (row.state === 'unreachable') {
    const common = { about, cures: [], text: describeUnreachable(service, node, row), cause: row.cause };
    const advice = `${unreachableFix(row, names)}; if the other nodes are not meant to connect, turn the probes off: ${turnOff}`;
    return row.isOutage === true
      ? [{ ...common, advice, code: 'service.unreachable', level: 'error' }]
      : [{ ...common, advice, code: 'instance.unreachable', level: 'warning' }];
  }
  if (row.state !== 'unverified' || hasAddress !== true) return [];
  const fixes: Partial<Record<UnverifiedReason, string>> = {
    'never-reached': `check the firewall on ${node}`,
    'no-port': 'give it a health check with a URL',
    denied: `check the access rules of ${service} on ${node}, and the option host= of its health check; then run ${commandFor(names, 'cleanup', service)}`,
  };
  const fix = fixes[row.reason];
  if (fix === undefined) return [];
  return [
    {
      code: 'service.unverified',
      level: 'note',
      text: `client access to ${service} is not verified`,
      cause: unverifiedTexts[row.reason],
      advice: `${fix}, or turn the probes off: ${turnOff}`,
      about,
      cures: [],
    },
  ];
}

export function unreachableFix(
  { service, node, reason, isHeld }: Extract<ReachabilityRow, { state: 'unreachable' }>,
  names: ResourceNames,
): string {
  const fix = {
    'not-listening': `make ${service} listen on all addresses on ${node}, and restart it`,
    'no-answer': `check the firewall on ${node}, and the addresses that ${service} listens on`,
    'http-error': `check the log of ${service} on ${node} for errors in requests from other hosts`,
  }[reason];
  if (isHeld !== true) return fix;
  return `${fix}; ${node} is then still avoided for ten minutes or more, unless you run: ${commandFor(names, 'cleanup', service)}`;
}

/** For the availability report, which counts only the complete loss of an address that has worked before. */
export const uncountedDowntime = ({ reachability = [] }: Pick<StatusReport, 'reachability'>): readonly string[] =>
  reachability.flatMap((row) =>
    row.state === 'unreachable' && row.hasAddress === true && row.isOutage !== true
      ? `${describeUnreachable(row.service, row.node, row)}, which is not counted as downtime: ${row.cause}`
      : [],
  );
