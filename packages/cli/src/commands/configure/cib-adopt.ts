/**
 * `systole cib import --adopt`: takes over services that another cluster manager has left running, with what it knew of them.
 *
 * Attributes are set before the configuration: once that is there, agents are asked what runs, and what they say then of their
 * own scores is newer and stays. Tickets come in the same change as the constraints that ask for them.
 */
import { type Cib, type Configuration, withNodelistIndexes } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/items';
import { isDevice } from '@systole/diagnostics/lint/finding';
import { changeText, disturbances, plannedChanges } from '@systole/diagnostics/decision/plan';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { present } from '../../shell/time-zone.ts';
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

/** The cluster before an import, and as it will be. */
export interface After {
  readonly live: Cib;
  /** The live CIB with the configuration of the file. */
  readonly cib: Cib;
}

/** Probes of all resources on all nodes; agents of databases take seconds. */
const PROBES_MS = 300_000;

const text = ({ resource, node, role }: Running): string => `${resource} (${role}) on ${node}`;

export interface AdoptionReport {
  /** So many instances run as they did. */
  readonly found: number;
  readonly missing: readonly Running[];
  readonly unexpected: readonly Running[];
  /** What the cluster will do when maintenance ends. */
  readonly changes: readonly string[];
}

export async function adopt(context: Context, file: string, saved: Cib, after: After): Promise<number> {
  if (context.copy !== undefined)
    throw new UsageError(
      'cib import --adopt is about what runs: it needs the cluster, not a copy of its configuration',
    );
  refuseMissing(context, runningIn(saved, Date.now()), after.live);
  const report = await adoptServices(context, `cib import --adopt ${file}`, saved, after);
  if (report === undefined) return exitStatus.done;
  context.answer(report, reportText(report, 'systole maintenance off'));
  return report.missing.length + report.unexpected.length === 0 ? exitStatus.done : exitStatus.failed;
}

/**
 * Undefined if it was only to be shown. `command` is told in the history. Services of a node that is missing are not found, and
 * the cluster fences it before it starts them elsewhere.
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
    throw new SystoleError('refused', `nothing was imported: ${nodelist.error.text}; ${nodelist.error.cure}`);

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

/** A node that is no member cannot be asked what runs there: its services would be started a second time, or it would be fenced. */
function refuseMissing(context: Context, before: readonly Running[], live: Cib): void {
  const members = membersOf(live);
  const missing = [...new Set(before.map(({ node }) => node))].filter((node) => !members.has(node));
  if (missing.length === 0) return;
  const what = missing.map((node) => {
    const resources = before.filter((one) => one.node === node).map(({ resource }) => resource);
    return `${node}, which ran ${resources.join(', ')}`;
  });
  const problem = `members of this cluster are ${[...members].join(', ')}; missing: ${what.join('; ')}.`;
  if (!context.options.isForced)
    throw new SystoleError(
      'refused',
      `${problem} Nothing was imported. Start systoled there first, or say --force if it is certain that nothing runs there`,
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
    else context.remark(`${node} is not a member: its attributes are left behind (${Object.keys(values).join(', ')})`);
  }
}

function compared(before: readonly Running[], live: Cib): AdoptionReport {
  const { missing, unexpected } = compareRunning(before, runningIn(live, Date.now()));
  return { found: before.length - missing.length, missing, unexpected, changes: changesAfterMaintenance(live) };
}

/** In words; empty: nothing but monitors, and fence devices that start. */
export function changesAfterMaintenance(live: Cib): readonly string[] {
  const after = { ...live, configuration: withMaintenance(live.configuration, false) };
  const devices = new Set(devicesIn(live.configuration));
  return plannedChanges(after, present())
    .filter(({ change, rsc = '' }) => change !== 'start' || !devices.has(rsc.replace(/:\d+$/, '')))
    .map((change) => changeText(change, after));
}

/** The fence devices. */
export function devicesIn(configuration: Configuration): readonly string[] {
  const items = fromConfiguration(configuration);
  return items.flatMap((item) => (item.kind === 'primitive' && isDevice(item.value, items) ? [item.id] : []));
}

/** `end`: the command that ends maintenance. */
export function reportText({ found, missing, unexpected, changes }: AdoptionReport, end: string): string {
  const differences = [
    ...missing.map((one) => `not found: ${text(one)}`),
    ...unexpected.map((one) => `found, and not known before: ${text(one)}`),
  ];
  const next =
    changes.length === 0
      ? `When maintenance ends, no service is started, stopped or moved: ${end}`
      : `When maintenance ends (${end}), the cluster will:\n${changes.map((line) => `  ${line}`).join('\n')}`;
  const all = differences.length === 0 ? `all ${found} that ran are found as they were` : differences.join('\n');
  return `${all}\n${next}`;
}

/**
 * A plain import leaves behind what the file's status says of running services. If they still run, that ends in demotions or
 * stops; then it is told how to bring it along.
 */
export async function warnOfLoss(context: Context, file: string, saved: Cib, { live, cib }: After): Promise<void> {
  const adoption = adoptionOf(saved);
  const here = adoptionOf(live);
  const kept = asFound(saved, cib.configuration, adoption);
  const lost = disturbances(kept, asFound(saved, cib.configuration, here), present());
  if (lost.length === 0) return;
  const lines = lost.map((line) => `  ${line}`).join('\n');
  context.remark(
    `warning: promotion scores, fail counts and tickets of ${file} stay behind. Where its services still run, the cluster will:\n${lines}\n  → to bring them along: systole cib import --adopt ${file}`,
  );
}
