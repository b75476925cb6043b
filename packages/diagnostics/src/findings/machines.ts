/** Problems that members report about their own machines: the state disk, name resolution and an outdated daemon. */
import type { NodeRow, StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { sh } from '@systole/kernel';
import { describeHazards } from './unit-hazards.ts';

type DiskState = NonNullable<NodeRow['disk']>['state'];

const diskAdvice: Readonly<Record<DiskState, (node: string) => string>> = {
  full: (node) => `free space on ${node} (df, du)`,
  failed: (node) =>
    `check the disk and its file system on ${node} (dmesg, findmnt); if the repair needs a reboot, run "systole node standby ${node}" first`,
  hung: (node) => `check the storage of ${node} (dmesg, iostat -x); thaw a frozen file system with fsfreeze --unfreeze`,
  slow: (node) => `find the load on ${node} (iostat -x), or move the state directory to a faster disk`,
};

/** Without details, a disk that cannot store changes is usually full. */
const diskOf = ({ disk, diskProblem }: NodeRow): NodeRow['disk'] =>
  disk ?? (diskProblem === undefined ? undefined : { state: 'full', description: diskProblem });

/** Returns the advice for all disks that cannot store changes. */
export function storageAdvice({ nodes }: StatusReport): string {
  const steps = nodes.flatMap((node) => {
    const disk = diskOf(node);
    return disk === undefined || disk.state === 'slow' ? [] : [diskAdvice[disk.state](node.name)];
  });
  return [...steps, 'until then, replicated databases and volumes cannot fail over'].join('; ');
}

function diskFinding(node: NodeRow, { changesRefused }: StatusReport): readonly StatusFinding[] {
  const { name } = node;
  const disk = diskOf(node);
  if (disk === undefined) return [];
  const common = { level: 'warning', about: { node: name }, cures: [] } as const;
  const advice = diskAdvice[disk.state](name);
  if (disk.state === 'slow') {
    const text = `node ${name}: ${disk.description}`;
    return [
      {
        ...common,
        code: 'disk.slow',
        text,
        advice: `${advice}; configuration changes may take longer, failover does not`,
      },
    ];
  }
  const text = `node ${name} cannot store configuration changes: ${disk.description}`;
  // If changes are being refused, that error already names the disk and gives this advice.
  if (disk.state === 'full')
    return changesRefused === undefined ? [{ ...common, code: 'disk.full', text, advice }] : [];
  const consequence = `${name} keeps its vote and its resources, but its daemon cannot be restarted until the disk works`;
  const broken = { ...common, text, advice: `${advice}. ${consequence}` };
  return [disk.state === 'hung' ? { ...broken, code: 'disk.hung' } : { ...broken, code: 'disk.failed' }];
}

function warningFindings({
  name,
  lowDiskSpace,
  fullRunDirectory,
  linkTrackingProblem,
}: NodeRow): readonly StatusFinding[] {
  const common = { level: 'warning', about: { node: name }, cures: [] } as const;
  const found: StatusFinding[] = [];
  if (lowDiskSpace !== undefined)
    found.push({
      ...common,
      code: 'disk.nearlyFull',
      text: `node ${name}: ${lowDiskSpace}`,
      advice: diskAdvice.full(name),
    });
  if (fullRunDirectory !== undefined)
    found.push({
      ...common,
      code: 'run.full',
      text: `node ${name}: the file system of ${fullRunDirectory} is full`,
      advice: `free space on ${name} (df ${fullRunDirectory}; df -i ${fullRunDirectory}); services that write a PID file or a socket there may fail to start`,
    });
  if (linkTrackingProblem !== undefined)
    found.push({
      ...common,
      code: 'address.untracked',
      text: `node ${name} cannot track the links of its floating addresses`,
      cause: linkTrackingProblem,
      advice: `fix the cause on ${name} (df /run); tracking resumes within a few seconds`,
    });
  return found;
}

const nameFinding = ({ name, dnsProblem }: NodeRow): readonly StatusFinding[] =>
  dnsProblem === undefined
    ? []
    : [
        {
          code: 'dns.failed',
          level: 'warning',
          text: `node ${name} cannot resolve ${dnsProblem}`,
          advice: `check DNS on ${name} (getent hosts NAME, /etc/resolv.conf), or add the name to /etc/hosts`,
          about: { node: name },
          cures: [],
        },
      ];

const outdatedDaemon = (
  node: string,
  { running, installed }: NonNullable<NodeRow['pendingRestart']>,
): StatusFinding => ({
  code: 'daemon.outdated',
  level: 'note',
  text: `the daemon on ${node} is still running version ${running}, but ${installed} is installed`,
  advice: `restart the daemon, one node at a time; on ${node}, run: ${sh`systole --wait node maintenance ${node} && systole --wait cluster restart && systole --wait node ready ${node}`}`,
  about: { node },
  cures: [],
});

function updateFinding({
  name,
  outdatedUnits = [],
  isRebootRequired,
  pendingRestart,
}: NodeRow): readonly StatusFinding[] {
  // An outdated daemon has a finding of its own.
  const units = outdatedUnits.filter((unit) => pendingRestart === undefined || unit !== 'systoled.service');
  if (units.length === 0 && isRebootRequired !== true) return [];
  const pending = isRebootRequired === true ? 'a reboot' : `a restart of ${units.join(', ')}`;
  return [
    {
      code: 'node.restartPending',
      level: 'note',
      text: `updates on ${name} require ${pending}`,
      advice: `on ${name}, run: systole node reboot --if-needed`,
      about: { node: name },
      cures: [],
    },
  ];
}

const strayFindings = (node: NodeRow, report: StatusReport): readonly StatusFinding[] =>
  describeHazards([node], namesIn(report))
    .filter(({ kind }) => kind === 'stray')
    .map(({ resource, text, advice }) => ({
      code: 'resource.stray',
      level: 'warning',
      text,
      advice,
      about: { node: node.name, resource },
      cures: [],
    }));

export const machineFindings = (report: StatusReport): readonly StatusFinding[] =>
  report.nodes.flatMap((node) => [
    ...diskFinding(node, report),
    ...warningFindings(node),
    ...nameFinding(node),
    ...updateFinding(node),
    ...strayFindings(node, report),
    ...(node.pendingRestart === undefined ? [] : [outdatedDaemon(node.name, node.pendingRestart)]),
  ]);
