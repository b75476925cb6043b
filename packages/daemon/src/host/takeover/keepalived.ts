/** This machine's part of a takeover from keepalived, or of a rollback. All steps are idempotent. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { KeepalivedAct, KeepalivedFacts, RehearsedResource } from '@systole/api';
import { networkState } from '@systole/machine/system/network-state';
import { runFile } from '@systole/machine/system/run-file';
import { addDropIn, enabledOf, programMs, systemctl, systemctlOutput } from '@systole/machine/system/systemctl';
import {
  findKeepalived,
  type Invocation,
  invocationOf,
  isKeepalivedRunning,
  type KeepalivedProcess,
  killKeepalived,
  queryState,
  waitForStartup,
} from './keepalived-process.ts';
import { rehearse, type Site } from './keepalived-rehearsal.ts';

const unit = 'keepalived.service';

type Saved = NonNullable<KeepalivedFacts['saved']> & {
  readonly wasEnabled: boolean;
  /** Absent if systemd ran keepalived. */
  readonly invocation?: Invocation;
};

/** `KillMode` spares the daemons that notify scripts have started, which are in keepalived's cgroup. */
const guardText = (
  configuration: string,
): string => `# Systole has replaced keepalived. To undo that, run: systole takeover back
[Unit]
ConditionPathExists=!${configuration}
[Service]
Restart=no
KillMode=process
`;

const isUnit = async ({ pid }: KeepalivedProcess): Promise<boolean> =>
  (await systemctlOutput(programMs, 'show', '--property=MainPID', '--value', unit)) === String(pid);

export class Keepalived {
  readonly #file: string;
  readonly #configuration: string;
  readonly #guard: string;
  /** The latest rehearsal. It runs in the background, because checks can take longer than a step may. */
  #rehearsal: { result?: readonly RehearsedResource[] } | undefined;

  /** `state`: the daemon's state directory. `configuration`: its configuration file. `units`: systemd's directory. */
  constructor(state: string, configuration: string, units: string) {
    this.#file = join(state, 'keepalived.json');
    this.#configuration = configuration;
    this.#guard = join(units, `${unit}.d`, '50-systole.conf');
  }

  get #saved(): Saved | undefined {
    return existsSync(this.#file) ? (JSON.parse(readFileSync(this.#file, 'utf8')) as Saved) : undefined;
  }

  async #save(saved: Saved): Promise<void> {
    await replaceFile(this.#file, JSON.stringify(saved), 0o600);
  }

  savedFacts(): KeepalivedFacts | undefined {
    const saved = this.#saved;
    if (saved === undefined) return undefined;
    const { instances, checks, resources, retained } = saved;
    return { saved: { instances, ...(checks && { checks }), resources, retained } };
  }

  async inspect(step: KeepalivedAct['step']): Promise<KeepalivedFacts> {
    const [isSurvey, result] = [step === 'survey', this.#rehearsal?.result];
    // The caller is only waiting for the rehearsal, which may keep a small machine too busy for more.
    if (step === 'rehearse' || (isSurvey && this.#rehearsal !== undefined && result === undefined)) return {};
    const found = findKeepalived();
    return {
      ...this.savedFacts(),
      ...(found && { running: { ...(await queryState(found)), isUnit: await isUnit(found) } }),
      ...(isSurvey && { kernel: await networkState(), ...(result && { rehearsed: result }) }),
    };
  }

  async perform({ step, resources = [] }: KeepalivedAct, site?: Site): Promise<void> {
    if (step === 'rehearse' && site !== undefined) {
      const rehearsal: { result?: readonly RehearsedResource[] } = {};
      this.#rehearsal = rehearsal;
      void rehearse(resources, site).then((result) => (rehearsal.result = result));
      return;
    }
    if (step === 'stop') return await this.#stop(resources);
    const saved = this.#saved;
    if (saved === undefined) return;
    if (step === 'retain') await this.#retain(saved);
    else if (step === 'release') await this.#release(saved);
    else if (step === 'start') await this.#start(saved);
    else if (step === 'forget') await rm(this.#file);
  }

  async #stop(resources: readonly string[]): Promise<void> {
    const found = findKeepalived();
    // systemctl reports enabled units even if systemd is not the init system.
    const isEnabled = existsSync('/run/systemd/system') && (await enabledOf(['keepalived'])).length > 0;
    // A keepalived that is enabled but not running would come back at the next boot.
    if (found === undefined && !isEnabled) return;
    const hasUnit = found === undefined || (await isUnit(found));
    const earlier = this.#saved;
    const { instances = [], checks = [] } = found === undefined ? (earlier ?? {}) : await queryState(found);
    await this.#save({
      instances,
      checks,
      resources,
      retained: earlier?.retained ?? [],
      wasEnabled: isEnabled || earlier?.wasEnabled === true,
      ...(hasUnit ? {} : { invocation: invocationOf(found) }),
    });
    if (hasUnit) await addDropIn(this.#guard, guardText(this.#configuration));
    if (hasUnit && isEnabled) {
      await systemctl('enable', '--no-reload', 'systoled');
      await systemctl('disable', '--no-reload', unit);
    }
    await killKeepalived();
    if (hasUnit && (await systemctlOutput(programMs, 'is-active', unit)) === 'failed')
      await systemctl('reset-failed', unit);
  }

  /**
   * keepalived removes its addresses when it starts, and adds them only after winning an election. A copy on the
   * loopback interface keeps the machine accepting their traffic in the meantime.
   */
  async #retain(saved: Saved): Promise<void> {
    const present = await localAddresses();
    const isOn = (ip: string, nic: string): boolean => present.has(`${nic} ${ip}`);
    const held = saved.instances
      .flatMap(({ addresses }) => addresses)
      .filter(({ ip, nic }) => isOn(ip, nic) && !isOn(ip, 'lo'))
      .map(({ ip }) => ip);
    await this.#save({ ...saved, retained: [...new Set([...saved.retained, ...held])] });
    await changeLoopback('replace', held);
  }

  async #release(saved: Saved): Promise<void> {
    const present = await localAddresses();
    await changeLoopback(
      'delete',
      saved.retained.filter((ip) => present.has(`lo ${ip}`)),
    );
    await this.#save({ ...saved, retained: [] });
  }

  async #start({ invocation, wasEnabled }: Saved): Promise<void> {
    if (invocation === undefined) {
      await rm(this.#guard, { force: true });
      await systemctl('daemon-reload');
      if (wasEnabled) await systemctl('enable', '--no-reload', unit);
      await systemctl('start', unit);
    } else if (!isKeepalivedRunning()) {
      const { program, args, directory, environment } = invocation;
      const child = spawn(program, args, { cwd: directory, env: environment, detached: true, stdio: 'ignore' });
      await once(child, 'spawn');
      child.unref();
      await waitForStartup();
    }
  }
}

/** Returns `INTERFACE ADDRESS` for each address. Node's own list omits interfaces without a link. */
async function localAddresses(): Promise<ReadonlySet<string>> {
  const { stdout } = await runFile('ip', ['-o', 'address', 'show'], { timeout: programMs });
  return new Set(stdout.matchAll(/^\d+: (\S+) +inet6? ([^\s/]+)/gmu).map(([, nic, ip]) => `${nic} ${ip}`));
}

async function changeLoopback(verb: 'replace' | 'delete', ips: readonly string[]): Promise<void> {
  if (ips.length === 0) return;
  const running = runFile('ip', ['-batch', '-'], { timeout: programMs });
  running.child.stdin?.on('error', () => undefined); // the exit status is more informative than EPIPE
  running.child.stdin?.end(ips.map((ip) => `address ${verb} ${ip}/${isIPv6(ip) ? 128 : 32} dev lo\n`).join(''));
  await running;
}
