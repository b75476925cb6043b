/**
 * This machine's part of a takeover from Pacemaker, or of a rollback. Saves the old cluster's state, starts and stops
 * its units, and selects the manager that starts at boot. `systole takeover` decides which steps to run and when.
 *
 * Units are started and stopped without waiting; the caller polls. All steps are idempotent.
 */
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  type OldUnit,
  oldUnits,
  type SavedCluster,
  sbdSettingsFiles,
  sbdStopProblem,
  type TakeoverAct,
  type TakeoverFacts,
} from '@systole/api';
import { defined } from '@systole/kernel';
import { bootId } from '@systole/linux/system/boot';
import { runFile } from '@systole/machine/system/run-file';
import { addDropIn, enabledOf, programMs, systemctl, systemctlOutput } from '@systole/machine/system/systemctl';
import { isStartedAccordingTo, unitFile } from '@systole/ra/unit-files';
import type { CommandRedirect } from './command-redirect.ts';
import { Keepalived } from './keepalived.ts';
import type { Site } from './keepalived-rehearsal.ts';
import { WatchedEntry } from './watched-entry.ts';

/** The old cluster's units that may be enabled at boot. `sbd` is started by Corosync. */
const atBoot = [...oldUnits, 'sbd', 'dlm'];

/** systemd's directories for persistent and for runtime drop-ins. */
export interface UnitDirectories {
  readonly lasting: string;
  readonly untilBoot: string;
}

const systemDirectories: UnitDirectories = { lasting: '/etc/systemd/system', untilBoot: '/run/systemd/system' };

/**
 * The drop-in names of Systole and Pacemaker. `ra/drivers/systemd` writes the first for each unit that the cluster
 * runs.
 */
const [ours, theirs] = [unitFile.order, unitFile.pacemaker];

/**
 * The drop-in that is on Pacemaker's unit from just before its stop until one manager owns the machine. systemd
 * enforces it, so it works even if this daemon or the shell that runs the switch dies.
 *
 * It prevents Pacemaker from starting after a reboot, because Pacemaker would find the other nodes missing and fence
 * them.
 *
 * It also stops sbd as soon as Pacemaker has stopped gracefully, while Corosync keeps running for the quorum of slower
 * nodes. If sbd and Pacemaker disagree on SBD_SYNC_RESOURCE_STARTUP, as Debian's do by default, sbd would treat the
 * stop as a crash and reset the machine one watchdog timeout later. Its unit refuses `systemctl stop`, but on SIGTERM
 * it disarms the watchdog.
 */
const switchDropIn = (
  configuration: string,
): string => `# systole takeover switch is in progress. Run it again to finish, or run: systole takeover back
[Unit]
ConditionPathExists=!${configuration}
[Service]
ExecStopPost=-/bin/sh -c '[ "$$SERVICE_RESULT" != success ] || ! systemctl is-active --quiet sbd.service || systemctl kill --kill-who=main sbd.service'
`;

/**
 * Stopping an inactive unit succeeds, so `pcs cluster stop` would report success while this node keeps running its resources.
 * This drop-in makes it fail instead. It lives in /run, so that it does not outlast Systole on this machine.
 */
const refusalDropIn = `# Systole manages this node. Use "systole cluster stop" and "systole cluster start".
[Unit]
RefuseManualStart=yes
RefuseManualStop=yes
`;

/** The commands that answer in place of Pacemaker's. A failure to install them is reported, and does not fail the takeover. */
export interface StandIns {
  readonly commands: Pick<CommandRedirect, 'apply' | 'withdraw'>;
  readonly onProblem: (text: string) => void;
}

type SelfFencing = NonNullable<TakeoverFacts['selfFencing']>;

export class Takeover {
  readonly #directory: string;
  readonly #configuration: string;
  readonly #selfFencing: SelfFencing;
  readonly #standIns: StandIns;
  readonly #directories: UnitDirectories;
  readonly #entry: WatchedEntry;
  readonly #keepalived: Keepalived;

  /**
   * `state` is the daemon's state directory. `configuration` is the configuration file, whose existence prevents
   * Pacemaker from starting.
   */
  constructor(
    state: string,
    configuration: string,
    selfFencing: SelfFencing,
    standIns: StandIns,
    directories = systemDirectories,
  ) {
    this.#directory = join(state, 'takeover');
    this.#entry = new WatchedEntry(this.#directory);
    this.#configuration = configuration;
    this.#selfFencing = selfFencing;
    this.#standIns = standIns;
    this.#directories = directories;
    this.#keepalived = new Keepalived(state, configuration, directories.lasting);
  }

  /** The drop-in that prevents Pacemaker from starting. */
  get #guard(): string {
    return join(this.#directories.lasting, 'pacemaker.service.d', ours);
  }

  get #switchDropIn(): string {
    return join(dirname(this.#guard), '50-systole-switch.conf');
  }

  get #refusalDropIn(): string {
    return join(this.#directories.untilBoot, 'pacemaker.service.d', '50-systole-refuse.conf');
  }

  /** After a switch, redirects Pacemaker's commands and locks its unit. Neither survives a reboot, so the daemon calls this at startup. */
  async standIn(): Promise<void> {
    if (!existsSync(this.#guard)) return;
    try {
      // Creating /run/systemd/system would make init scripts believe that systemd is running.
      const hasSystemd = existsSync(this.#directories.untilBoot);
      if (hasSystemd && !existsSync(this.#refusalDropIn)) await addDropIn(this.#refusalDropIn, refusalDropIn);
      if (existsSync(this.#directory)) await this.#standIns.commands.apply();
    } catch (error) {
      this.#standIns.onProblem(`could not redirect Pacemaker's commands to this cluster: ${messageOf(error)}`);
    }
  }

  /** Called when the daemon exits, so that Pacemaker's packages or this one can be removed. */
  async standDown(): Promise<void> {
    if (!existsSync(this.#guard)) return;
    try {
      await this.#standIns.commands.withdraw();
    } catch (error) {
      this.#standIns.onProblem(`could not restore Pacemaker's commands: ${messageOf(error)}`);
    }
  }

  /**
   * Whether the daemon may run alongside Pacemaker, because the new cluster is forming while the old one still manages
   * the services.
   */
  get isBeside(): boolean {
    // Every configuration change asks this. Outside a takeover, the answer must not depend on a disk that may hang.
    return this.#entry.exists() && existsSync(join(this.#directory, 'beside'));
  }

  /** Runs the steps in order until one fails, and returns the machine's resulting state. */
  async carryOut(acts: readonly TakeoverAct[], site?: Site): Promise<TakeoverFacts> {
    let problem: string | undefined;
    const isOpen = existsSync(this.#directory);
    if (acts.some(({ type }) => type !== 'keepalived') && !isOpen)
      problem = 'no takeover is in progress on this machine: run systole takeover begin';
    for (const act of acts) {
      if (problem !== undefined) break;
      try {
        await this.#do(act, site);
      } catch (error) {
        problem = `${act.type}: ${messageOf(error)}`;
      }
    }
    let keepalived = this.#keepalived.savedFacts();
    try {
      const last = acts.findLast((act) => act.type === 'keepalived');
      if (last !== undefined) keepalived = await this.#keepalived.inspect(last.step);
    } catch (error) {
      problem ??= `keepalived: ${messageOf(error)}`;
    }
    return { ...(await this.#inspect()), ...defined({ keepalived, problem }) };
  }

  async #do(act: TakeoverAct, site: Site | undefined): Promise<void> {
    switch (act.type) {
      case 'keepalived':
        return await this.#keepalived.perform(act, site);
      case 'save':
        return await this.#save(act);
      case 'unit':
        if (act.unit === 'pacemaker' && act.to === 'running') await this.#removeSwitchDropIn();
        // Do not wait, because a stop can take minutes.
        await runFile('systemctl', ['--no-block', act.to === 'running' ? 'start' : 'stop', `${act.unit}.service`], {
          timeout: programMs,
        });
        return;
      case 'boot':
        return act.manager === 'systole' ? await this.#bootSystole() : await this.#bootPacemaker();
      case 'close':
        await this.#removeSwitchDropIn();
        return await rm(join(this.#directory, 'saved.json'), { force: true });
      case 'forget':
        await this.#standIns.commands.withdraw();
        await rm(this.#directory, { recursive: true, force: true });
    }
  }

  async #save({ run, wasInMaintenance }: Extract<TakeoverAct, { type: 'save' }>): Promise<void> {
    const problem = (await stateOf('sbd')) === 'stopped' ? undefined : sbdStopProblem(textOf);
    if (problem !== undefined) throw new Error(`${problem.text}; ${problem.advice}`);
    const { stdout } = await runFile('cibadmin', ['--query'], { timeout: programMs });
    const file = join(this.#directory, 'cib.xml');
    await writeFile(file, stdout, { mode: 0o600, flush: true });
    for (const path of ['/etc/corosync/corosync.conf', ...sbdSettingsFiles])
      if (existsSync(path)) await copyFile(path, join(this.#directory, path.slice(1).replaceAll('/', '-')));
    const saved: SavedCluster = {
      run,
      at: Date.now(),
      wasInMaintenance,
      enabled: await enabledOf(atBoot),
      file,
      bootId: bootId(),
    };
    try {
      await addDropIn(this.#switchDropIn, switchDropIn(this.#configuration));
      await systemctl('enable', 'systoled');
    } catch (error) {
      await this.#removeSwitchDropIn();
      throw error;
    }
    // Written last, so that its existence implies that everything else was saved.
    await writeFile(join(this.#directory, 'saved.json'), JSON.stringify(saved), { mode: 0o600, flush: true });
  }

  async #removeSwitchDropIn(): Promise<void> {
    if (!existsSync(this.#switchDropIn)) return;
    await rm(this.#switchDropIn);
    await systemctl('daemon-reload');
  }

  get #saved(): SavedCluster | undefined {
    const path = join(this.#directory, 'saved.json');
    return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as SavedCluster) : undefined;
  }

  async #bootSystole(): Promise<void> {
    const enabled = await enabledOf(atBoot);
    if (enabled.length > 0) await systemctl('disable', ...enabled);
    // sbd's unit counts as failed if it had no process left to stop.
    if ((await systemctlOutput(programMs, 'is-active', 'sbd.service')) === 'failed')
      await systemctl('reset-failed', 'sbd.service');
    // Turn an accidental start of Pacemaker into a no-op. `Conflicts=` would stop this daemon instead.
    const text = `# Systole runs this machine's services. systole takeover back gives them back.\n[Unit]\nConditionPathExists=!${this.#configuration}\n`;
    await addDropIn(this.#guard, text);
    await this.#removeSwitchDropIn();
    await systemctl('enable', 'systoled');
    await rm(join(this.#directory, 'beside'), { force: true });
    await this.standIn();
  }

  async #bootPacemaker(): Promise<void> {
    await this.#standIns.commands.withdraw();
    await writeFile(join(this.#directory, 'beside'), '');
    await rm(this.#refusalDropIn, { force: true });
    await rm(this.#guard, { force: true });
    await this.#handBackUnits();
    await systemctl('daemon-reload');
    const enabled = this.#saved?.enabled ?? [];
    if (enabled.length > 0) await systemctl('enable', ...enabled);
  }

  /**
   * Converts the units' drop-ins to Pacemaker's, so that at shutdown systemd lets the manager that owns them stop them.
   */
  async #handBackUnits(): Promise<void> {
    const { untilBoot } = this.#directories;
    const directories = existsSync(untilBoot) ? (await readdir(untilBoot)).filter((name) => name.endsWith('.d')) : [];
    for (const directory of directories.map((name) => join(untilBoot, name))) {
      if (!existsSync(join(directory, ours))) continue;
      const text = await readFile(join(directory, ours), 'utf8');
      const before = 'pacemaker.service pacemaker_remote.service';
      if (isStartedAccordingTo((file) => existsSync(join(directory, unitFile[file]))))
        await writeFile(join(directory, theirs), text.replace(/(?<=^Before=).*/mu, before));
      for (const file of ['order', 'restart', 'startTimeout', 'started', 'prepared'] as const)
        await rm(join(directory, unitFile[file]), { force: true });
    }
  }

  async #inspect(): Promise<TakeoverFacts> {
    const states = await Promise.all(oldUnits.map(async (unit) => [unit, await stateOf(unit)] as const));
    const saved = this.#saved;
    return {
      isOpen: existsSync(this.#directory),
      units: Object.fromEntries(states) as Record<OldUnit, TakeoverFacts['units'][OldUnit]>,
      boot: existsSync(this.#guard) ? 'systole' : 'pacemaker',
      selfFencing: this.#selfFencing,
      ...defined({ saved }),
      ...(saved?.bootId === undefined ? {} : { hasRebooted: saved.bootId !== bootId() }),
    };
  }
}

const messageOf = (error: unknown): string => {
  const { stderr, message } = error as { readonly stderr?: string; readonly message: string };
  return stderr?.trim() || message;
};

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

async function stateOf(unit: OldUnit | 'sbd'): Promise<TakeoverFacts['units'][OldUnit]> {
  const state = await systemctlOutput(programMs, 'is-active', `${unit}.service`);
  if (state === 'active' || state === 'reloading') return 'running';
  return state === 'activating' || state === 'deactivating' ? 'moving' : 'stopped';
}
