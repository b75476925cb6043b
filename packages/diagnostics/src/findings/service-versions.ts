/** Reports the nodes that lack the current files or release of a service, local edits, and certificates that differ or expire. */
import type { CertificateRow, StatusFinding, StatusReport, VersionRow } from '@systole/api';
import type { PresentedCertificate } from '@systole/cib';
import { listed, printable, sh } from '@systole/kernel';

const dayMs = 86_400_000;
/** ACME clients renew when a third of the lifetime is left, so a warning means that a renewal has failed. */
const expiryWarning = { ms: 14 * dayMs, shareOfLifetime: 0.2 };

function behindFinding({ service, kind, node, state, version, current, awaits, problem, loss }: VersionRow) {
  const subject = `the current ${kind} of ${service}`;
  const task = current === undefined ? `roll back the ${kind} of ${service}` : `install ${subject}`;
  const meanwhile = `${service} uses ${node} only if no other node can run it`;
  if (loss !== undefined)
    return {
      code: 'files.lost',
      level: 'warning',
      text: printable(`${node} is unfit for ${service}, because it has lost its files: ${loss}`),
      advice: `${meanwhile}. Mount the disk that has them, or copy them back by running this on another node: ${sh`systole --force service publish ${service}`}`,
    } as const;
  if (state === 'failed')
    return {
      code: 'version.failed',
      level: 'warning',
      text: `${node} is unfit for ${service}, because it could not ${task}: ${problem}`,
      advice: `${meanwhile}. Fix the cause, and the node tries again within 10 minutes, or ${
        kind === 'files'
          ? `run this on a node with the right files: ${sh`systole --force service publish ${service}`}`
          : 'deploy again'
      }`,
    } as const;
  if (state === 'unknown') return undefined;
  if (version === current && awaits !== 'reload' && awaits !== 'restart') return undefined;
  return {
    code: 'version.behind',
    level: 'warning',
    text:
      version === current
        ? `${service} on ${node} has yet to ${awaits} with its current ${kind}`
        : `${node} does not have ${subject} yet`,
    advice: `the node catches up by itself, unless it has no quorum or is in maintenance`,
  } as const;
}

/** A publish replaces the files on all other nodes, so edits on several nodes must be merged first. */
function driftAdvice({ service, node, drift }: VersionRow, all: readonly VersionRow[]): string {
  const rows = all.filter((one) => one.service === service && one.drift !== undefined && one.loss === undefined);
  const edited = rows.map((one) => one.node);
  const publish = sh`systole service publish ${service}`;
  if (rows.length > 1 && drift?.digest !== undefined && rows.every((one) => one.drift?.digest === drift.digest))
    return `the edits on ${listed(edited)} are the same. To keep them, run this on one of those nodes: ${publish}`;
  return edited.length === 1
    ? `to keep the local edits, run this on ${node}: ${publish}. To discard them, run it with --force on another node`
    : `the edits on ${listed(edited)} may differ. Merge those that you want to keep on one node, and run this there: ${sh`systole --force service publish ${service}`}`;
}

const dataAdvice = ({ service, node }: VersionRow): string =>
  `if ${service} has written these files itself, list only its configuration in --files. To keep your own edits, add their paths to this command on ${node}: ${sh`systole service publish ${service}`}`;

function rowFindings(row: VersionRow, all: readonly VersionRow[]): readonly StatusFinding[] {
  const { service, node, saved, isChanging, isIncomplete, loss } = row;
  const drift = loss === undefined ? row.drift : undefined;
  const missing = isIncomplete ? `. Some are missing, so ${node} takes over only as a last resort` : '';
  const more =
    drift === undefined || drift.count === drift.paths.length ? [] : [`${drift.count - drift.paths.length} more`];
  const found = [
    isChanging && loss === undefined ? undefined : behindFinding(row),
    drift &&
      ({
        code: 'files.drift',
        level: 'warning',
        text: printable(
          `the files of ${service} have drifted on ${node}: ${listed([...drift.paths, ...more])}${missing}`,
        ),
        advice: row.mayBeData ? dataAdvice(row) : driftAdvice(row, all),
      } as const),
    saved?.reason === 'edited' && !isChanging
      ? ({
          code: 'files.replaced',
          level: 'warning',
          text: `local edits of the files of ${service} on ${node} were replaced by a published version`,
          advice: `review the copies on ${node}, and then delete them: ${sh`rm -r ${saved.directory}`}`,
        } as const)
      : undefined,
  ];
  return found.flatMap((one) => (one === undefined ? [] : { ...one, about: { resource: service, node }, cures: [] }));
}

export const installationFindings = ({ versions = [] }: Pick<StatusReport, 'versions'>): readonly StatusFinding[] =>
  versions.flatMap((row) => rowFindings(row, versions));

/** `now` is Unix time in milliseconds. */
export const isExpiring = ({ validFrom, validTo }: PresentedCertificate, now: number): boolean =>
  validTo - now < Math.min(expiryWarning.ms, (validTo - validFrom) * expiryWarning.shareOfLifetime);

const dateOf = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

/** @param rows Those of one service, port and subject. Nodes with different subjects have certificates of their own. */
function subjectFindings(
  rows: readonly CertificateRow[],
  now: number,
  { hasFiles, namesNodes }: { readonly hasFiles: boolean; readonly namesNodes: boolean },
): readonly StatusFinding[] {
  const copies = [...Map.groupBy(rows, ({ fingerprint }) => fingerprint).values()]
    .flatMap((same) =>
      same.slice(0, 1).map((one) => ({ ...one, nodes: listed(same.map(({ node }) => node).toSorted()) })),
    )
    .toSorted((a, b) => a.validTo - b.validTo);
  const [oldest] = copies;
  if (oldest === undefined) return [];
  const { service, port, subject, validTo, nodes } = oldest;
  const load = hasFiles
    ? `run this on the node that has it: ${sh`systole service publish ${service}`}`
    : `run this on the node that has it: ${sh`systole service set ${service}`} --files PATH. If all nodes have it, run: ${sh`systole service reload ${service}`}`;
  const common = { about: { resource: service }, cures: [] };
  const expiring: StatusFinding = {
    ...common,
    code: 'certificate.expiring',
    level: validTo <= now ? 'error' : 'warning',
    text: `the certificate for ${subject} that ${service} presents on ${namesNodes ? `${nodes} (port ${port})` : `port ${port}`} ${validTo <= now ? 'expired' : 'expires'} on ${dateOf(validTo)}`,
    advice: `${copies.length > 1 ? 'another node has a newer one;' : 'renew it, and then'} ${load}`,
  };
  const differing: StatusFinding = {
    ...common,
    code: 'certificate.differs',
    level: 'warning',
    text: `${service} presents different certificates for ${subject} on port ${port}: ${copies.map((one) => `on ${one.nodes} until ${dateOf(one.validTo)}`).join('; ')}`,
    advice: `to use the newest one everywhere, ${load}`,
  };
  if (isExpiring(oldest, now)) return [expiring];
  return copies.length > 1 ? [differing] : [];
}

type Report = Pick<StatusReport, 'versions' | 'certificates'>;

/** `now` is Unix time in milliseconds. Without `namesNodes`, the text of an expiry stays the same while instances come and go. */
export function certificateFindings(
  { versions = [], certificates = [] }: Report,
  now: number,
  { namesNodes = true } = {},
): readonly StatusFinding[] {
  const groups = Map.groupBy(certificates, ({ service, port, subject }) => `${service} ${port} ${subject}`);
  return [...groups.values()].flatMap((rows) => {
    const own = versions.filter(({ service }) => service === rows[0]?.service);
    const hasFiles = own.some(({ kind }) => kind === 'files');
    return own.some(({ isChanging }) => isChanging) ? [] : subjectFindings(rows, now, { hasFiles, namesNodes });
  });
}

export const versionFindings = (report: Report, now: number): readonly StatusFinding[] => [
  ...installationFindings(report),
  ...certificateFindings(report, now),
];
