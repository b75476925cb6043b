/** The problems of replicated volumes, and what to do about a copy that is not in sync. */
import type { StatusFinding } from '@systole/api';
import { formatMinute } from '@systole/api/resource-rows';
import {
  type Cib,
  type Configuration,
  copyContents,
  describeDifferences,
  differencesAttribute,
  hasVolumeCode,
  keptBlocksAttribute,
  keptBlocksDirectory,
  parseDifferences,
  parseKeptBlocks,
  type Replication,
  serviceOfVolume,
  unconditionalValues,
  type Volume,
  volumesOf,
} from '@systole/cib';
import { printable, sh } from '@systole/kernel';

export interface VolumeCopy {
  readonly node: string;
  readonly replication: Replication & Required<Pick<Replication, 'volume'>>;
}

/** DRBD has seen I/O errors. A disk that is merely not found may be intact. */
const hasDiskFailed = (replication: Replication): boolean => hasVolumeCode(replication, 'disk-failed');

export function volumeCopyAdvice({ node, replication }: VolumeCopy): string {
  const { service, peer, soleCopy } = replication.volume;
  if (replication.state === 'catching-up') return `wait until the data of ${service} on ${node} is in sync`;
  if (hasVolumeCode(replication, 'not-promotable')) return `fix this on ${node}, where the copy ${replication.cause}`;
  if (hasVolumeCode(replication, 'disk-hung'))
    return `check the disk and its connection on ${node} (journalctl -k). A primary fails over after a minute if the other copy is in sync and its disk responds`;
  if (copyContents(replication) === 'nothing') {
    const check = `check that the disk on ${node} is attached and readable (lsblk, journalctl -k)`;
    return soleCopy === 'peer' || hasDiskFailed(replication)
      ? `${check}. If it has failed, replace it: ${sh`systole service replace-disk ${service} ${node}`} DEVICE`
      : check;
  }
  if (hasVolumeCode(replication, 'cannot-attach', 'local-error', 'peer-error'))
    return `fix the reported error on ${hasVolumeCode(replication, 'peer-error') ? peer : node}; the volume then recovers by itself`;
  if (hasVolumeCode(replication, 'unreachable'))
    return `check that the network and the firewalls allow ${hasVolumeCode(replication, 'encrypted') ? 'IP protocol 50 (ESP) and ' : ''}the replication port between ${node} and ${peer}; the copies then reconnect by themselves`;
  return hasVolumeCode(replication, 'peer-running')
    ? `wait while the copies on ${node} and ${peer} try to reconnect; if they cannot, the status reports that shortly`
    : `the copies reconnect by themselves when the volume is running on ${peer}; if it does not start there, run: ${sh`systole explain ${service}`}`;
}

/** The agent sets a permanent node attribute when it finds that the only current copy has lost writes. */
const rolledBackCopyFindings = ({ configuration }: Pick<Cib, 'configuration'>): readonly StatusFinding[] =>
  volumesOf(configuration).flatMap(({ name, primitive }) =>
    configuration.nodes.flatMap(({ name: node, attributes }) => {
      const attribute = `volume-rollback-${primitive}`;
      const time = unconditionalValues(attributes).get(attribute);
      if (time === undefined) return [];
      return {
        code: 'replica.rolledBack',
        level: 'warning',
        text: `the volume ${name} has lost writes: its only current copy, on ${node}, was found rolled back at ${printable(time)}`,
        cause: 'its disk is older than when it was last in use, as after restoring a snapshot',
        advice: `check the data, and restore what is missing from a backup; to clear this warning: ${sh`systole node attribute ${node} delete ${attribute}`}`,
        about: { resource: primitive, node },
        cures: [],
      };
    }),
  );

const serviceOf = (configuration: Configuration, volume: Volume): string =>
  serviceOfVolume(configuration, volume)?.name ?? volume.name;

/** Both nodes may have found a difference, each as the primary. */
function differenceFindings(configuration: Configuration, volume: Volume): readonly StatusFinding[] {
  const latest = configuration.nodes
    .flatMap(
      ({ attributes }) =>
        parseDifferences(unconditionalValues(attributes).get(differencesAttribute(volume.primitive))) ?? [],
    )
    .toSorted((one, other) => other.at - one.at);
  return latest.slice(0, 1).map(({ at, bytes, files }) => {
    const service = serviceOf(configuration, volume);
    return {
      code: 'replica.differs',
      level: 'warning',
      text: `the copies of ${service}'s data were found to differ at ${formatMinute(at)}: ${describeDifferences(bytes, files)}`,
      cause: 'a disk has changed data without reporting an error, and the comparison does not show which one',
      advice: `compare the versions that both nodes keep in ${keptBlocksDirectory(volume.name)}, and choose the correct copy: ${sh`systole service verify ${service}`} --source NODE`,
      about: { resource: volume.primitive },
      cures: [],
    };
  });
}

const unkeptBlockFindings = ({ configuration, status }: Cib, volume: Volume): readonly StatusFinding[] =>
  status.nodes.flatMap(({ name: node = '', transientAttributes }) => {
    const kept = parseKeptBlocks(unconditionalValues(transientAttributes).get(keptBlocksAttribute(volume.primitive)));
    if (kept === undefined || !('problem' in kept)) return [];
    const service = serviceOf(configuration, volume);
    return {
      code: 'replica.notKept',
      level: 'warning',
      text: `the copies of ${service}'s data are not repaired, because ${node} cannot keep its version of the differing blocks`,
      cause: kept.problem,
      advice: `fix that on ${node}, or replace the disk that has the wrong data, which is not erased: ${sh`systole service replace-disk ${service}`} NODE DEVICE`,
      about: { resource: volume.primitive, node },
      cures: [],
    };
  });

function encryptionFindings(configuration: Configuration, volume: Volume): readonly StatusFinding[] {
  if (volume.encrypt !== undefined) return [];
  const service = serviceOf(configuration, volume);
  const command = sh`systole service set ${service}`;
  return [
    {
      code: 'replica.unencrypted',
      level: 'warning',
      text: `the data of ${service} is replicated without encryption`,
      advice: `encrypt it while the service runs: ${command} --encrypt. If the network is trusted, run: ${command} --no-encrypt`,
      about: { resource: volume.primitive },
      cures: [],
    },
  ];
}

export const volumeFindings = (cib: Cib): readonly StatusFinding[] => [
  ...rolledBackCopyFindings(cib),
  ...volumesOf(cib.configuration).flatMap((volume) => [
    ...differenceFindings(cib.configuration, volume),
    ...unkeptBlockFindings(cib, volume),
    ...encryptionFindings(cib.configuration, volume),
  ]),
];

/** A sentence about what a copy can do if its peer does not return. */
export function adviceWithoutPeer({ node, replication }: VolumeCopy): string {
  const { service, peer } = replication.volume;
  const contents = copyContents(replication);
  if (contents === 'part') return `The copy on ${node} is incomplete, and cannot be promoted`;
  if (contents !== 'all') return `Also ${volumeCopyAdvice({ node, replication })}`;
  return `If the data on ${peer} is lost permanently, continue with the copy on ${node}, without the writes that it has missed: ${sh`systole service promote ${service} ${node}`}`;
}

/**
 * For a volume without a primary. A forced promotion loses data, so it is offered only if the peer is offline or its disk has failed.
 *
 * @param copies Those that are running.
 */
export function volumePromotionAdvice(
  copies: readonly VolumeCopy[],
  onlineNodes: readonly string[],
): string | undefined {
  const complete = copies.find(({ replication }) => copyContents(replication) === 'all');
  const { node, replication } = complete ?? copies[0] ?? {};
  if (node === undefined || replication === undefined) return undefined;
  const { service, peer } = replication.volume;
  const other = copies.find((one) => one.node === peer);
  const isOnline = onlineNodes.includes(peer);
  const start = isOnline
    ? `start the volume on ${peer}, which may have newer data; to see why it does not run: ${sh`systole explain ${service}`}`
    : `bring back ${peer}, which may have newer data`;
  const restore = other === undefined ? start : volumeCopyAdvice(other);
  if (complete !== undefined && isOnline && (other === undefined || !hasDiskFailed(other.replication)))
    return `${restore}. If the data on ${peer} turns out to be lost, see docs/how-to/repair-a-volume.md`;
  return `${restore}. ${adviceWithoutPeer({ node, replication })}`;
}
