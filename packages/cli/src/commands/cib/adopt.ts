/**
 * `systole cib import --adopt`: adopts services that another cluster manager left running, along with their runtime
 * state.
 *
 * Node attributes are set before the configuration, because the configuration triggers probes, and scores that agents
 * set during a probe are newer and must not be overwritten. Tickets are set in the same change as the constraints that
 * depend on them.
 */
import { type Cib, type Configuration, fenceDevicesIn, withNodelistIndexes } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import {
  type DescribedChange,
  describeChange,
  textsOf,
  disturbances,
  plannedChanges,
} from '@systole/diagnostics/decision/plan';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { present } from '../../host/time-zone.ts';
import {
  type Adoption,
  adoptionOf,
  asFound,
  compareRunning,
  type Running,
  runningIn,
  withMaintenance,
} from '@systole/takeover/adoption';
import { scsiNodelist } from '@systole/takeover/scsi-keys';
import { scsiEvidence } from './scsi-evidence.ts';

/** The CIB before and after an import. */
export interface After {
  readonly live: Cib;
  /** The live CIB with the imported configuration. */
  readonly cib: Cib;
}

/** Default timeout for probing all resources on all nodes. Database agents can take seconds per probe. */
const PROBES_MS = 300_000;

const text = ({ resource, node, role }: Running): string => `${resource} (${role}) on ${node}`;

export interface AdoptionReport {
  /** Number of instances found in the same state as before. */
  readonly found: number;
  readonly missing: readonly Running[];
  readonly unexpected: readonly Running[];
  /** What the cluster will do when maintenance ends. */
  readonly changes: readonly string[];
}

export async function adopt(context: Context, file: string, saved: Cib, after: After): Promise<number> {
  if (context.copy !== undefined)
    throw new UsageError(
      'cib import --adopt requires the live cluster and cannot be used on a copy of the configuration',
    );
  refuseMissing(context, runningIn(saved, Date.now()), after.live);
  const report = await adoptServices(context, `cib import --adopt ${file}`, saved, after);
  if (report === undefined) return exitStatus.done;
  context.answer(report, reportText(report, 'systole maintenance off'));
  return report.missing.length + report.unexpected.length === 0 ? exitStatus.done : exitStatus.failed;
}

/**
 * Imports the configuration in maintenance mode and waits for the probes. Services on a missing node are not found; the
 * cluster fences that node before starting them elsewhere.
 *
 * @param command The command line to record in the history.
 * @returns undefined for a dry run.
 */
export async function adoptServices(
  context: Context,
  command: string,
  saved: Cib,
  { live, cib }: After,
): Promise<AdoptionReport | undefined> {
  const adoption = adoptionOf(saved);
  const before = runningIn(saved, Date.now());
  const nodelist = scsiNodelist(saved.configuration, scsiEvidence((await context.client.status()).node));
  if (!nodelist.ok)
    throw new SystoleError('refused', `nothing was imported: ${nodelist.error.text}; ${nodelist.error.advice}`);

  const after: Cib = {
    ...cib,
    configuration: withMaintenance(withNodelistIndexes(cib.configuration, nodelist.value), true),
    status: { ...cib.status, tickets: mergedTickets(cib, adoption) },
  };
  if (!context.options.isDryRun) await setAttributes(context, adoption, live);
  await commit(context, command, live, after, undefined, 'import');
  if (context.options.isDryRun) return undefined;
  await waitUntilIdle(context, context.options.waitMs ?? PROBES_MS);
  return compared(before, await liveCib(context));
}

/**
 * Refuses the import if a node that ran services is not a member. It cannot be probed, so its services would be started
 * twice or it would be fenced.
 */
function refuseMissing(context: Context, before: readonly Running[], live: Cib): void {
  const members = membersOf(live);
  const missing = [...new Set(before.map(({ node }) => node))].filter((node) => !members.has(node));
  if (missing.length === 0) return;
  const what = missing.map((node) => {
    const resources = before.filter((one) => one.node === node).map(({ resource }) => resource);
    return `${node}, which ran ${resources.join(', ')}`;
  });
  const problem = `the cluster members are ${[...members].join(', ')}; missing: ${what.join('; ')}.`;
  if (!context.options.isForced)
    throw new SystoleError(
      'refused',
      `${problem} Nothing was imported. Start systoled on the missing nodes, or use --force if you are sure that nothing is running there`,
      { details: { missing } },
    );
  context.remark(`warning: ${problem}`);
}

const membersOf = ({ status }: Cib): ReadonlySet<string> =>
  new Set(status.nodes.filter(({ inCluster }) => inCluster === 'true').map(({ name, id }) => name ?? id));

const mergedTickets = ({ status }: Cib, { tickets }: Adoption): Cib['status']['tickets'] => {
  const adopted = new Set(tickets.map(({ id }) => id));
  return [...status.tickets.filter(({ id }) => !adopted.has(id)), ...tickets];
};

async function setAttributes(context: Context, { attributes }: Adoption, live: Cib): Promise<void> {
  const members = membersOf(live);
  for (const [node, values] of attributes) {
    if (members.has(node)) await context.client.setAttributes({ node, values });
    else
      context.remark(`${node} is not a member; its attributes were not imported (${Object.keys(values).join(', ')})`);
  }
}

function compared(before: readonly Running[], live: Cib): AdoptionReport {
  const { missing, unexpected } = compareRunning(before, runningIn(live, Date.now()));
  return {
    found: before.length - missing.length,
    missing,
    unexpected,
    changes: textsOf(changesAfterMaintenance(live)),
  };
}

/** Describes what the cluster would do after maintenance. Monitors and starts of fence devices are omitted. */
export function changesAfterMaintenance(live: Cib): readonly DescribedChange[] {
  const after = { ...live, configuration: withMaintenance(live.configuration, false) };
  const devices = new Set(devicesIn(live.configuration));
  return plannedChanges(after, present())
    .map((change) => describeChange(change, after))
    .filter(({ kind, resource = '' }) => kind !== 'start' || !devices.has(resource));
}

/** Returns the IDs of all fence devices. */
export function devicesIn(configuration: Configuration): readonly string[] {
  return fenceDevicesIn(configuration.resources).map(({ id }) => id);
}

/** @param end The command that ends maintenance mode. */
export function reportText({ found, missing, unexpected, changes }: AdoptionReport, end: string): string {
  const differences = [
    ...missing.map((one) => `not found: ${text(one)}`),
    ...unexpected.map((one) => `running unexpectedly: ${text(one)}`),
  ];
  const next =
    changes.length === 0
      ? `No service will be started, stopped or moved when you end maintenance: ${end}`
      : `When maintenance ends (${end}), the cluster will:\n${changes.map((line) => `  ${line}`).join('\n')}`;
  const all = differences.length === 0 ? `all ${found} running instances were found unchanged` : differences.join('\n');
  return `${all}\n${next}`;
}

/**
 * A plain import ignores the file's status section. Warns, and suggests `--adopt`, if that would demote or stop
 * services that are still running.
 */
export async function warnOfLoss(context: Context, file: string, saved: Cib, { live, cib }: After): Promise<void> {
  const adoption = adoptionOf(saved);
  const here = adoptionOf(live);
  const kept = asFound(saved, cib.configuration, adoption);
  const lost = disturbances(kept, asFound(saved, cib.configuration, here), present());
  if (lost.length === 0) return;
  const lines = lost.map((change) => `  ${change.text}`).join('\n');
  context.remark(
    `warning: the promotion scores, fail counts and tickets in ${file} are not imported. If its services are still running, the cluster will:\n${lines}\n  → to import them too: systole cib import --adopt ${file}`,
  );
}
