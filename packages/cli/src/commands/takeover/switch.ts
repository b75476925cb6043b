/**
 * `systole takeover switch`, `finish`, `back` and `forget`: moves running services between cluster managers without
 * interrupting them.
 */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type Configuration, diff } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/model/items';
import { diffItems } from '@systole/diagnostics/decision/diff';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { withMaintenance } from '@systole/takeover/adoption';
import { drive, type SwitchOutcome, switchOver } from '@systole/takeover/drive';
import { Rehearsal } from '@systole/takeover/rehearsal';
import { takenWatchdogProblem, unreadDisksProblem } from '@systole/takeover/sbd';
import { type Attempt, nextOfBack, silent, type World } from '@systole/takeover/steps';
import { findingJson } from '@systole/takeover/finding';
import { changesAfterMaintenance, devicesIn, reportText } from '../cib/adopt.ts';
import { readXml } from '../cib/import.ts';
import { alone } from './alone.ts';
import { findingsHere } from './check.ts';
import { withCorosyncGrace } from './grace.ts';
import { backToKeepalived, forgetKeepalived, hasReplacedKeepalived } from './keepalived-back.ts';
import { listSteps } from './keepalived-steps.ts';
import { LivePort } from './live-port.ts';

const IDLE_MS = 300_000;

// --- switch ----------------------------------------------------------------------------------------------------

export const switchManagers = (context: Context): Promise<number> => alone(context, switchAlone);

async function switchAlone(context: Context): Promise<number> {
  const port = new LivePort(context);
  const world = await port.poll([]);
  const attempt = attemptFor(world);
  if (context.options.isDryRun) return await rehearse(context, world, (rehearsal) => switchOver(rehearsal, attempt));
  if (world.old !== undefined) await refuseLosses(context);
  const question =
    'All services will keep running, but nothing will be monitored, recovered or fenced until you run systole takeover finish. Continue?';
  if (!(await context.confirm(question))) return exitStatus.failed;
  const begun = performance.now();
  const outcome = await port.guard(() => switchOver(port, attempt));
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  if (outcome.type === 'failed') throw failure(outcome);
  const { report } = port;
  const isSame = report === undefined || report.missing.length + report.unexpected.length === 0;
  const found =
    report === undefined
      ? 'this cluster has already adopted the services'
      : reportText(report, 'systole takeover finish');
  const way = isSame ? '' : ' Maintenance mode stays on: check the differences above.';
  context.answer(
    { seconds: Number(seconds), ...report },
    `${found}\nThe switch took ${seconds} s.${way} To roll back to Pacemaker: systole takeover back`,
  );
  return isSame ? exitStatus.done : exitStatus.failed;
}

/** Resumes the previous attempt if it was interrupted after Pacemaker had stopped; otherwise starts a new one. */
function attemptFor({ machines, old }: World): Attempt {
  const saved = [...machines.values()].flatMap((facts) => (facts?.saved === undefined ? [] : [facts.saved]));
  const isInterrupted = [...machines.values()].some(
    (facts) => facts !== undefined && facts.units.pacemaker !== 'running',
  );
  const newest = saved.toSorted((a, b) => b.at - a.at)[0];
  return isInterrupted && newest !== undefined
    ? { run: newest.run, wasInMaintenance: newest.wasInMaintenance }
    : { run: randomUUID(), wasInMaintenance: old?.isInMaintenance ?? false };
}

async function refuseLosses(context: Context): Promise<void> {
  if (context.options.isForced) return;
  const lost = (await findingsHere(context)).filter(({ level }) => level === 'lost');
  if (lost.length === 0) return;
  const texts = lost.map(({ text, advice }) => `  ${text}\n    → ${advice}`).join('\n');
  throw new SystoleError('refused', `nothing was changed, because the following would be lost:\n${texts}`, {
    details: { lost: lost.map(findingJson) },
  });
}

const ends: Readonly<Record<Extract<SwitchOutcome, { type: 'failed' }>['end'], string>> = {
  unchanged: 'Nothing was changed: Pacemaker is still managing the services',
  back: 'The switch was rolled back: Pacemaker is managing the services again',
  maintenance:
    'All services are still running but are unmanaged. Fix the cause, then run systole takeover switch or systole takeover back',
};

const failure = ({ phase, reason, end, backReason }: Extract<SwitchOutcome, { type: 'failed' }>): SystoleError =>
  new SystoleError(
    'failed',
    `${phase}: ${reason}. ${ends[end]}${backReason === undefined ? '' : ` (the rollback failed: ${backReason})`}`,
    { details: { phase, reason, end } },
  );

async function rehearse(
  context: Context,
  world: World,
  run: (rehearsal: Rehearsal) => Promise<{ readonly type: string; readonly reason?: string }>,
): Promise<number> {
  const rehearsal = new Rehearsal(world, (await context.client.status()).node);
  const outcome = await run(rehearsal);
  const { acts } = rehearsal;
  const end = outcome.reason === undefined ? [] : [`The command would stop here: ${outcome.reason}`];
  context.answer({ acts, ...(outcome.reason === undefined ? {} : { problem: outcome.reason }) }, () =>
    [...acts.map(({ node, command }) => `${node}: ${command}`), ...end].join('\n'),
  );
  return outcome.reason === undefined ? exitStatus.done : exitStatus.failed;
}

// --- finish ----------------------------------------------------------------------------------------------------

export const finish = (context: Context): Promise<number> => alone(context, finishAlone);

async function finishAlone(context: Context): Promise<number> {
  const port = new LivePort(context);
  const [world, live] = [await port.poll([]), await liveCib(context)];
  if (!world.isAdopted)
    throw new SystoleError(
      'refused',
      'this cluster has not adopted any services yet; first run: systole takeover switch',
    );
  const running = [...world.machines].filter(([, facts]) => facts !== undefined && facts.units.pacemaker !== 'stopped');
  if (running.length > 0)
    throw new SystoleError(
      'refused',
      `Pacemaker is still running on ${running.map(([name]) => name).join(', ')}; two cluster managers must not be active at the same time`,
    );
  const { at, wasInMaintenance } = await port.saved();
  const planned = changesAfterMaintenance(live);
  const changes = planned.map(({ text }) => text);
  if (context.options.isDryRun) {
    const command = wasInMaintenance ? 'systole status' : 'systole maintenance off';
    context.answer({ acts: [{ node: 'all', command }], changes }, [command, ...changes].join('\n'));
    return exitStatus.done;
  }
  const unread = unreadDisksProblem(world, live.configuration);
  if (unread !== undefined) throw new SystoleError('refused', `maintenance mode stays on: ${unread}`);
  await refuseBrokenDevices(context, live.configuration);
  const unsure = silent(world).filter((name) => !planned.some(({ kind, node }) => kind === 'fence' && node === name));
  const off =
    unsure.length === 0
      ? ''
      : `${unsure.join(', ')} is missing and will not be fenced; make sure that it is powered off. `;
  const question = `When maintenance ends, the cluster will:\n${changes.map((text) => `  ${text}\n`).join('')}${off}Continue?`;
  if (changes.length > 0 && !(await context.confirm(question))) return exitStatus.failed;
  if (!wasInMaintenance) {
    const after = { ...live, configuration: withMaintenance(live.configuration, false) };
    const change = diff(live, after);
    if (change.edits.length > 0) await context.client.change(change, { command: 'takeover finish' });
    await waitUntilIdle(context, context.options.waitMs ?? IDLE_MS);
  }
  const seconds = Math.round((Date.now() - at) / 1000);
  const now = wasInMaintenance
    ? 'The cluster was in maintenance mode before the takeover and remains so. To end it: systole maintenance off'
    : `Systole is now managing the services. They were unmanaged for ${seconds} s.`;
  context.answer({ seconds, changes }, `${now}\nWhen you no longer need to roll back, run: systole takeover forget`);
  return exitStatus.done;
}

async function refuseBrokenDevices(context: Context, configuration: Configuration): Promise<void> {
  if (context.options.isForced) return;
  const { troubles: findings = [] } = await context.client.status();
  const broken = findings
    .filter(({ code }) => code === 'node.watchdog' || code === 'node.watchdogMissing')
    .map(({ text, advice }) => `${text}; ${advice}`);
  for (const device of devicesIn(configuration)) {
    const { isOk, reason } = await context.client.queryDevice({ device, action: 'monitor' });
    if (!isOk) broken.push(`${device}: ${reason}`);
  }
  if (broken.length > 0)
    throw new SystoleError(
      'refused',
      `maintenance mode stays on, because fencing would not work:\n  ${broken.join('\n  ')}\nFix the devices, or use --force if they were already failing under Pacemaker`,
      { details: { broken } },
    );
}

// --- back and forget -------------------------------------------------------------------------------------------

export const back = (context: Context): Promise<number> => alone(context, backAlone);

async function backAlone(context: Context): Promise<number> {
  if (await hasReplacedKeepalived(context)) return await backToKeepalived(context);
  const port = new LivePort(context);
  const world = await port.poll([]);
  if (context.options.isDryRun) return await rehearse(context, world, (rehearsal) => drive(nextOfBack, rehearsal));
  if (!world.isAdopted && world.old?.isRestored === true) {
    await drive(nextOfBack, port);
    context.answer({ done: true }, 'Pacemaker is already managing the services');
    return exitStatus.done;
  }
  const taken = takenWatchdogProblem(world);
  if (taken !== undefined) throw new SystoleError('refused', `nothing was changed: ${taken}`);
  const { file } = await port.saved();
  if (world.isAdopted && !(await agreeToOldConfiguration(context, file))) return exitStatus.failed;
  const begun = performance.now();
  const outcome = await port.guard(() => drive(nextOfBack, port));
  if (outcome.type === 'failed')
    throw new SystoleError(
      'failed',
      `${outcome.phase}: ${outcome.reason}. All services are still running but are unmanaged. Fix the cause, then run systole takeover back again`,
      { details: outcome },
    );
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  context.answer(
    { seconds: Number(seconds) },
    `Pacemaker is managing the services again; the rollback took ${seconds} s. The Systole cluster still exists but is empty. To try again: systole takeover switch`,
  );
  return exitStatus.done;
}

/**
 * Asks for confirmation if the configuration has changed since the switch, because Pacemaker resumes with its old one.
 */
async function agreeToOldConfiguration(context: Context, file: string): Promise<boolean> {
  const saved = readXml(context.withOptions({ ...context.options, format: 'json' }), file, readFileSync(file, 'utf8'));
  const [before, now] = [saved, await context.client.cib()].map(({ configuration }) =>
    fromConfiguration(withMaintenance(withCorosyncGrace({ ...configuration, nodes: [] }), true)),
  );
  const text = diffItems(before ?? [], now ?? []);
  return (
    text === '' ||
    (await context.confirm(
      `These changes were made after the switch and will be lost (save them with systole cib export):\n${text}\nContinue?`,
    ))
  );
}

export async function forget(context: Context): Promise<number> {
  if (await hasReplacedKeepalived(context)) return await forgetKeepalived(context);
  const port = new LivePort(context);
  const world = await port.poll([]);
  const open = [...world.machines].filter(([, facts]) => facts?.isOpen === true).map(([name]) => name);
  const orders = open.map((node) => ({ node, act: { type: 'forget' } as const }));
  const isOurs = [...world.machines.values()].every((facts) => facts === undefined || facts.boot === 'systole');
  if (!isOurs)
    throw new SystoleError(
      'refused',
      'Pacemaker still manages the services; run systole takeover switch to migrate, or systole cluster stop to abandon the takeover',
    );
  if (context.options.isDryRun) return listSteps(context, [[open, 'rm -r /var/lib/systole/takeover']]);
  if (
    !(await context.confirm(
      'This deletes the saved Pacemaker state, and you will no longer be able to roll back. Continue?',
    ))
  )
    return exitStatus.failed;
  await port.poll(orders);
  const missing = silent(world);
  const packages = ['pacemaker', 'corosync', 'corosync-qdevice', 'sbd', 'crmsh', 'pcs'];
  context.answer(
    { forgotten: open, silent: missing, packages },
    `Deleted the rollback data on ${open.join(', ')}${missing.length === 0 ? '' : `; no response from ${missing.join(', ')}`}.\nRemove these packages from all nodes now: ${packages.join(', ')}. Keep resource-agents and fence-agents.\ncrm_mon and related commands do not work until Pacemaker is removed and systole-pacemaker-names is installed`,
  );
  return exitStatus.done;
}
