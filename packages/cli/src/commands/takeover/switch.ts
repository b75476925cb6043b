/** `systole takeover switch`, `finish`, `back` and `forget`: services get another manager, and are not touched meanwhile. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type Configuration, diff } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/items';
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
import { changesAfterMaintenance, devicesIn, reportText } from '../configure/cib-adopt.ts';
import { readXml } from '../configure/cib-import.ts';
import { alone } from './alone.ts';
import { findingsHere } from './check.ts';
import { withCorosyncGrace } from './grace.ts';
import { LivePort } from './live-port.ts';

const IDLE_MS = 300_000;

// --- switch ----------------------------------------------------------------------------------------------------

export const switchManagers = (context: Context): Promise<number> => alone(context, switchAlone);

async function switchAlone(context: Context): Promise<number> {
  const port = new LivePort(context);
  const world = await port.look([]);
  const attempt = attemptFor(world);
  if (context.options.isDryRun) return await rehearse(context, world, (rehearsal) => switchOver(rehearsal, attempt));
  if (world.old !== undefined) await refuseLosses(context);
  const question =
    'Until systole takeover finish nothing is monitored, recovered or fenced; all services run on. Go on?';
  if (!(await context.confirm(question))) return exitStatus.failed;
  const begun = performance.now();
  const outcome = await port.guard(() => switchOver(port, attempt));
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  if (outcome.type === 'failed') throw failure(outcome);
  const { report } = port;
  const isSame = report === undefined || report.missing.length + report.unexpected.length === 0;
  const found =
    report === undefined ? 'this cluster has the services already' : reportText(report, 'systole takeover finish');
  const way = isSame ? '' : ' Maintenance stays on: see what is not as it was.';
  context.answer(
    { seconds: Number(seconds), ...report },
    `${found}\nIt took ${seconds} s.${way} To give the services back to Pacemaker: systole takeover back`,
  );
  return isSame ? exitStatus.done : exitStatus.failed;
}

/** Where an earlier one was interrupted after Pacemaker's end, it goes on. */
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
  const lost = (await findingsHere(context)).filter(({ head }) => head === 'lost');
  if (lost.length === 0) return;
  const texts = lost.map(({ text, cure }) => `  ${text}\n    → ${cure}`).join('\n');
  throw new SystoleError('refused', `nothing was changed, since this would be lost:\n${texts}`, { details: { lost } });
}

const ends: Readonly<Record<Extract<SwitchOutcome, { type: 'failed' }>['end'], string>> = {
  unchanged: 'Nothing has happened: Pacemaker goes on as before',
  back: 'Pacemaker runs the services again, as before',
  maintenance:
    'All services run on, and nobody looks after them. Mend the cause, then: systole takeover switch, or systole takeover back',
};

const failure = ({ phase, reason, end, backReason }: Extract<SwitchOutcome, { type: 'failed' }>): SystoleError =>
  new SystoleError(
    'failed',
    `${phase}: ${reason}. ${ends[end]}${backReason === undefined ? '' : ` (the way back has failed: ${backReason})`}`,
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
  const end = outcome.reason === undefined ? [] : [`It would end there: ${outcome.reason}`];
  context.answer({ acts, ...(outcome.reason === undefined ? {} : { problem: outcome.reason }) }, () =>
    [...acts.map(({ node, command }) => `${node}: ${command}`), ...end].join('\n'),
  );
  return outcome.reason === undefined ? exitStatus.done : exitStatus.failed;
}

// --- finish ----------------------------------------------------------------------------------------------------

export const finish = (context: Context): Promise<number> => alone(context, finishAlone);

async function finishAlone(context: Context): Promise<number> {
  const port = new LivePort(context);
  const [world, live] = [await port.look([]), await liveCib(context)];
  if (!world.isAdopted) throw new SystoleError('refused', 'this cluster has no services yet: systole takeover switch');
  const running = [...world.machines].filter(([, facts]) => facts !== undefined && facts.units.pacemaker !== 'stopped');
  if (running.length > 0)
    throw new SystoleError('refused', `Pacemaker runs on ${running.map(([name]) => name).join(', ')}: two managers`);
  const { at, wasInMaintenance } = await port.saved();
  const changes = changesAfterMaintenance(live);
  if (context.options.isDryRun) {
    const command = wasInMaintenance ? 'systole status' : 'systole maintenance off';
    context.answer({ acts: [{ node: 'all', command }], changes }, [command, ...changes].join('\n'));
    return exitStatus.done;
  }
  const unread = unreadDisksProblem(world, live.configuration);
  if (unread !== undefined) throw new SystoleError('refused', `maintenance stays on: ${unread}`);
  await refuseBrokenDevices(context, live.configuration);
  const unsure = silent(world).filter((name) => !changes.some((text) => text.startsWith(`fence ${name} `)));
  const off = unsure.length === 0 ? '' : `${unsure.join(', ')} is missing and will not be fenced: is it off? `;
  const question = `When maintenance ends, the cluster will:\n${changes.map((text) => `  ${text}\n`).join('')}${off}Go on?`;
  if (changes.length > 0 && !(await context.confirm(question))) return exitStatus.failed;
  if (!wasInMaintenance) {
    const after = { ...live, configuration: withMaintenance(live.configuration, false) };
    const change = diff(live, after);
    if (change.edits.length > 0) await context.client.change(change, { command: 'takeover finish' });
    await waitUntilIdle(context, context.options.waitMs ?? IDLE_MS);
  }
  const seconds = Math.round((Date.now() - at) / 1000);
  const now = wasInMaintenance
    ? 'The cluster was in maintenance before the takeover, and stays so: systole maintenance off'
    : `This cluster looks after its services; nobody did for ${seconds} s.`;
  context.answer({ seconds, changes }, `${now}\nWhen you do not want to go back any more: systole takeover forget`);
  return exitStatus.done;
}

async function refuseBrokenDevices(context: Context, configuration: Configuration): Promise<void> {
  if (context.options.isForced) return;
  const { troubles = [] } = await context.client.status();
  const broken = troubles
    .filter(({ code }) => code === 'node.watchdog')
    .map(({ text, advice }) => `${text}; ${advice}`);
  for (const device of devicesIn(configuration)) {
    const { isOk, reason } = await context.client.device({ device, action: 'monitor' });
    if (!isOk) broken.push(`${device}: ${reason}`);
  }
  if (broken.length > 0)
    throw new SystoleError(
      'refused',
      `maintenance stays on, since nodes could not be fenced:\n  ${broken.join('\n  ')}\nMend the devices, or say --force if that was so before`,
      { details: { broken } },
    );
}

// --- back and forget -------------------------------------------------------------------------------------------

export const back = (context: Context): Promise<number> => alone(context, backAlone);

async function backAlone(context: Context): Promise<number> {
  const port = new LivePort(context);
  const world = await port.look([]);
  if (context.options.isDryRun) return await rehearse(context, world, (rehearsal) => drive(nextOfBack, rehearsal));
  if (!world.isAdopted && world.old?.isRestored === true) {
    await drive(nextOfBack, port);
    context.answer({ done: true }, 'Pacemaker has the services already');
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
      `${outcome.phase}: ${outcome.reason}. All services run on, and nobody looks after them; when the cause is mended, say it again: systole takeover back`,
      { details: outcome },
    );
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  context.answer(
    { seconds: Number(seconds) },
    `Pacemaker looks after the services again, after ${seconds} s. The new cluster is still there, and empty: systole takeover switch tries again`,
  );
  return exitStatus.done;
}

/** Pacemaker gets the configuration that it had: what was changed since is lost there. */
async function agreeToOldConfiguration(context: Context, file: string): Promise<boolean> {
  const saved = readXml(context.withOptions({ ...context.options, format: 'json' }), file, readFileSync(file, 'utf8'));
  const [before, now] = [saved, await context.client.cib()].map(({ configuration }) =>
    fromConfiguration(withMaintenance(withCorosyncGrace({ ...configuration, nodes: [] }), true)),
  );
  const text = diffItems(before ?? [], now ?? []);
  return (
    text === '' ||
    (await context.confirm(
      `Pacemaker does not know what was changed here since (systole cib export keeps it):\n${text}\nGo on?`,
    ))
  );
}

export async function forget(context: Context): Promise<number> {
  const port = new LivePort(context);
  const world = await port.look([]);
  const open = [...world.machines].filter(([, facts]) => facts?.isOpen === true).map(([name]) => name);
  const orders = open.map((node) => ({ node, act: { type: 'forget' } as const }));
  const isOurs = [...world.machines.values()].every((facts) => facts === undefined || facts.boot === 'systole');
  if (!isOurs)
    throw new SystoleError(
      'refused',
      'Pacemaker still has the services: systole takeover switch, or systole cluster stop',
    );
  if (context.options.isDryRun) {
    const acts = open.map((node) => ({ node, command: 'rm -r /var/lib/systole/takeover' }));
    context.answer({ acts }, acts.map(({ node, command }) => `${node}: ${command}`).join('\n'));
    return exitStatus.done;
  }
  if (
    !(await context.confirm('What was kept of Pacemaker\u2019s cluster is deleted; there is no way back then. Go on?'))
  )
    return exitStatus.failed;
  await port.look(orders);
  const missing = silent(world);
  const packages = ['pacemaker', 'corosync', 'corosync-qdevice', 'sbd', 'crmsh', 'pcs'];
  context.answer(
    { forgotten: open, silent: missing, packages },
    `Nothing is kept any more on ${open.join(', ')}${missing.length === 0 ? '' : `; ${missing.join(', ')} did not answer`}.\nRemove these packages from all nodes now: ${packages.join(', ')}. Keep resource-agents and fence-agents.\ncrm_mon and related commands do not work until Pacemaker is removed and systole-pacemaker-names is installed`,
  );
  return exitStatus.done;
}
