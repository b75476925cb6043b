/** Replicas that are not in sync or cannot take over: their findings, and the services that depend on their primary alone. */
import type { ResourceRow, StatusFinding, StatusReport } from '@systole/api';
import { describeLag } from '@systole/api/resource-rows';
import { isStale, isSwitchoverTarget, keptBlocksDirectory, type Replication } from '@systole/cib';
import { defined, sh } from '@systole/kernel';
import { isKnownToRun, serviceNameOf } from '@systole/pe/services';
import { isSteady } from './running.ts';
import { type VolumeCopy, volumeCopyAdvice } from './volume-copies.ts';

export interface Replica {
  /** The primitive. */
  readonly resource: string;
  /** The service that messages name instead of the primitive. */
  readonly service?: string;
  readonly node: string;
  readonly replication: Replication;
}

/** The running replicas whose agent reports their state. */
export const replicasIn = (rows: readonly ResourceRow[]): readonly Replica[] =>
  rows.flatMap((row) => {
    const { replication, nodes } = row;
    const subject = { resource: serviceNameOf(row), ...defined({ service: row.partOf?.service }) };
    return replication === undefined ? [] : nodes.map((node) => ({ ...subject, node, replication }));
  });

export const isVolumeCopy = (replica: Replica): replica is Replica & VolumeCopy =>
  replica.replication.volume !== undefined;

export const isOutOfSync = ({ replication }: { readonly replication?: Replication | undefined }): boolean =>
  isStale(replication);

/** The replicas of a service outside these nodes, if none of them is fit. Otherwise none. */
export function unfitReplicas(
  rows: readonly ResourceRow[],
  resource: string,
  isFit: (replication: Replication | undefined) => boolean,
  without: readonly string[] = [],
): readonly Replica[] {
  const others = rows.filter(
    (row) => serviceNameOf(row) === resource && isKnownToRun(row) && !row.nodes.some((node) => without.includes(node)),
  );
  return others.some(({ replication }) => isFit(replication)) ? [] : replicasIn(others);
}

/** The replicas on other nodes of the services whose primary is on these. */
export function successorsOf(rows: readonly ResourceRow[], nodes: readonly string[]): readonly Replica[] {
  const leaving = rows.filter((row) => row.role === 'Promoted' && row.nodes.some((node) => nodes.includes(node)));
  const names = new Set(leaving.map(serviceNameOf));
  return replicasIn(rows).filter(({ resource, node }) => names.has(resource) && !nodes.includes(node));
}

/** A service whose current data would be offline. */
export interface SoleCopy {
  readonly resource: string;
  readonly replicas: readonly Replica[];
  readonly text: string;
}

/** The current copy of a volume need not be the primary's, whose disk may have failed or be resynchronizing. */
const isSource = (row: ResourceRow): boolean =>
  row.replication?.volume === undefined ? row.role === 'Promoted' : !isOutOfSync(row);

const dataName = (resource: string, replication: Replication | undefined): string =>
  replication?.volume === undefined ? resource : `${replication.volume.service}'s data`;

/** The services that have their current data on one of these nodes, and no replica that could take over on the others. */
export function soleCopiesOn(rows: readonly ResourceRow[], nodes: readonly string[]): readonly SoleCopy[] {
  const primaries = rows.filter((row) => isSource(row) && row.nodes.some((node) => nodes.includes(node)));
  return [...Map.groupBy(primaries, serviceNameOf)].flatMap(([resource, [primary]]) => {
    const replicas = unfitReplicas(rows, resource, isSwitchoverTarget, nodes);
    const [holder, name] = [
      primary?.nodes.join(),
      dataName(primary?.partOf?.service ?? resource, primary?.replication),
    ];
    const problem = replicas.every(isOutOfSync)
      ? `${holder} has the only current copy of ${name}`
      : `no standby of ${name} can take over from ${holder}`;
    return replicas.length === 0 ? [] : [{ resource, replicas, text: `${problem}: ${describeReplicas(replicas)}` }];
  });
}

/** The copies of volumes on these nodes that are being resynchronized. Taking them offline prolongs the lack of redundancy. */
export const resynchronizingOn = (rows: readonly ResourceRow[], nodes: readonly string[]): readonly Replica[] =>
  replicasIn(rows).filter(
    (one) => isVolumeCopy(one) && one.replication.state === 'catching-up' && nodes.includes(one.node),
  );

/** The services for which the step from `before` to `after` takes the only current copy out of service. */
export const soleCopiesLost = (before: readonly ResourceRow[], after: readonly ResourceRow[]): readonly SoleCopy[] =>
  [...Map.groupBy(before, serviceNameOf)].flatMap(([resource, rows]) => {
    const stays = (old: ResourceRow): boolean =>
      after.some(
        (row) =>
          serviceNameOf(row) === resource &&
          row.nodes.join() === old.nodes.join() &&
          (old.role !== 'Promoted' || row.role === 'Promoted'),
      );
    if (rows.every(({ replication }) => isSwitchoverTarget(replication))) return [];
    return soleCopiesOn(
      rows,
      rows.filter((row) => !stays(row)).flatMap(({ nodes }) => nodes),
    );
  });

const phrases: Readonly<Record<Replication['state'], string>> = {
  'in-sync': 'is in sync',
  asynchronous: 'is asynchronous',
  'catching-up': 'is catching up',
  broken: 'is broken',
  invalid: 'has an invalid replication report',
  unknown: 'is not monitored',
};

function phraseOf({ state, isPromotable, isUnreachable }: Replication): string {
  if (isStale({ state })) return phrases[state];
  if (isUnreachable === true) return 'is unreachable';
  return state === 'in-sync' && isPromotable === false ? 'cannot be promoted' : phrases[state];
}

export const replicaTitle = ({ resource, service = resource, node, replication }: Replica): string =>
  `the replica of ${dataName(service, replication)} on ${node} ${phraseOf(replication)}`;

/** Without the lag and the progress, so that the text stays the same while the problem lasts. */
export const describeReplicas = (replicas: readonly Replica[]): string =>
  replicas
    .map(({ node, replication }) => {
      const { state, cause, volume } = replication;
      const isBrief = cause === undefined || (volume !== undefined && state === 'catching-up');
      return `the replica on ${node} ${phraseOf(replication)}${isBrief ? '' : ` (${cause})`}`;
    })
    .join(', ');

export function replicaAdvice(replica: Replica): string {
  const {
    resource,
    service = resource,
    node,
    replication: { state, isUnreachable },
  } = replica;
  if (isVolumeCopy(replica) && state !== 'invalid') return volumeCopyAdvice(replica);
  if (isUnreachable === true) return `check the firewall on ${node}, and the addresses that ${service} listens on`;
  if (state === 'in-sync' || state === 'asynchronous')
    return `wait until the replica of ${service} on ${node} can be promoted`;
  if (state === 'catching-up') return `wait until the replica of ${service} on ${node} is in sync`;
  return state === 'invalid'
    ? `fix the agent: replication-${resource} must be in-sync, asynchronous, catching-up or broken, optionally followed by " lag=45s" and ": CAUSE"`
    : `repair the replication of ${service} on ${node}; the warning then clears by itself`;
}

/** A replica that is catching up needs no attention while another one could take over. */
export const replicaFindings = ({ resources }: Pick<StatusReport, 'resources'>): readonly StatusFinding[] =>
  replicasIn(resources)
    .filter(isOutOfSync)
    .map((replica) => {
      const { resource, node, replication } = replica;
      const lag = describeLag(replication);
      const hasSpare =
        resources.some(
          (row) =>
            serviceNameOf(row) === resource &&
            row.role === 'Unpromoted' &&
            isKnownToRun(row) &&
            isSwitchoverTarget(row.replication),
        ) && !isVolumeCopy(replica);
      return {
        code: codes[replication.state] ?? 'replica.broken',
        level: replication.state === 'catching-up' && hasSpare ? 'note' : 'warning',
        text: `${replicaTitle(replica)}${lag === undefined ? '' : ` (${lag})`}`,
        ...defined({ cause: replication.cause }),
        advice: replicaAdvice(replica),
        about: { resource, node },
        cures: [],
      };
    });

/** The copies of volumes that are not running although their node is online. An offline node has its own finding. */
export const stoppedCopyFindings = ({
  resources,
  nodes,
}: Pick<StatusReport, 'resources' | 'nodes'>): readonly StatusFinding[] =>
  replicasIn(resources)
    .filter(isVolumeCopy)
    .flatMap(
      ({
        resource,
        replication: {
          volume: { service, peer },
        },
      }) => {
        const hasStarted = resources.some(
          (row) => serviceNameOf(row) === resource && row.nodes.includes(peer) && row.role !== 'Starting',
        );
        if (hasStarted || !nodes.some(({ name, state }) => name === peer && state === 'online')) return [];
        const isInStandby = nodes.some(({ name, standby }) => name === peer && standby === true);
        return {
          code: 'replica.stopped',
          level: 'warning',
          text: `the replica of ${service}'s data on ${peer} is not running`,
          advice: isInStandby
            ? `${service} cannot fail over while ${peer} is in standby; to end that, run: ${sh`systole node online ${peer}`}`
            : `until it starts, ${service} cannot fail over; if it does not start, run: ${sh`systole explain ${service}`}`,
          about: { resource, node: peer },
          cures: [],
        };
      },
    );

/** The note stays until a later comparison finds no difference. */
export const repairedCopyNotes = ({ resources }: Pick<StatusReport, 'resources'>): readonly StatusFinding[] =>
  resources.flatMap((row) => {
    const { service, verified } = row.replication?.volume ?? {};
    if (row.role !== 'Promoted' || service === undefined || !verified?.repairedBytes) return [];
    return {
      code: 'replica.differed',
      level: 'note',
      text: `the last comparison of ${service}'s copies found ${verified.repairedBytes / 1024} KiB that differed`,
      advice: `they have been repaired. Both nodes keep their previous versions in ${keptBlocksDirectory(service)}. Check both disks for errors (journalctl -k); to clear this note, run: ${sh`systole service verify ${service}`}`,
      about: { resource: serviceNameOf(row) },
      cures: [],
    };
  });

/** A replica reports its state only once it runs, so after its node has returned, nothing else shows that it may be behind. */
export function pendingReplicaNotes(report: Pick<StatusReport, 'resources' | 'transition'>): readonly StatusFinding[] {
  if (isSteady(report)) return [];
  const isPending = ({ role }: ResourceRow): boolean => role === 'Stopped' || role === 'Starting';
  // The copies of a volume have their own finding.
  const isPrimary = ({ role, replication }: ResourceRow): boolean =>
    role === 'Promoted' && replication?.volume === undefined;
  return [...Map.groupBy(report.resources, serviceNameOf)]
    .filter(([, rows]) => rows.some(isPrimary) && rows.some(isPending))
    .map(([resource, [row]]) => ({
      code: 'replica.pending',
      level: 'note',
      text: `a replica of ${row?.partOf?.service ?? resource} is not running`,
      about: { resource },
      cures: [],
    }));
}

const codes: Partial<Record<Replication['state'], string>> = {
  'catching-up': 'replica.catchingUp',
  invalid: 'replica.invalid',
};
