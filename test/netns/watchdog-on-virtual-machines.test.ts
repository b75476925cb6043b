/** The cluster from `cluster init --watchdog`, through graceful reboots, a suspension and the loss of `softdog`. */
import { appendFileSync, readFileSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { processesOfMachine, sendSignal } from '../lab/processes.ts';
import { watchdogDevice } from '../lab/watchdog.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'];
/** Longer than the watchdog timeout. */
const stopS = 14;

const eventually = (check: () => Promise<void> | void): Promise<void> =>
  vi.waitFor(check, { timeout: 120_000, interval: 1000 });

describe('watchdog fencing', { ...skipIf(notHere, needs('/lib/systemd/systemd').unmet), timeout: 900_000 }, () => {
  test('interrupts no stop, runs no stale copy, and spares stateless services', async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    const { lab, shared } = machines;
    const sh = async (node: string, script: string): Promise<string> => {
      const { code, stdout } = await machines.sh(node, script);
      expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
      return stdout;
    };
    const status = async (node: string): Promise<string> => (await machines.sh(node, 'systole status')).stdout;
    const isHealthy = (): Promise<void> =>
      eventually(async () => expect(await status('n1')).toContain('Survives the loss of any one node'));
    const log = (): readonly string[] => readFileSync(`${shared}/log`, 'utf8').trim().split('\n');
    const others = (node: string): readonly string[] => nodes.filter((one) => one !== node);

    const init = await sh('n1', 'systole cluster init --name shop --watchdog --fencing-grace 10s');
    expect(init).toContain('stands still while a virtual machine is suspended');
    await sh('n1', 'systole net set timing.profile wan');
    for (const node of others('n1')) await sh(node, /systole cluster join \S+/u.exec(init)?.[0] ?? 'false');
    const unit = `[Service]
ExecStart=sh -c 'echo "start %H" >>${shared}/log; exec sleep infinity'
ExecStop=sh -c 'echo "stopping %H" >>${shared}/log; sleep ${stopS}; echo "stopped %H" >>${shared}/log'`;
    for (const node of nodes)
      await sh(node, `cat >/etc/systemd/system/shop.service <<'END'\n${unit}\nEND\nsystemctl daemon-reload`);
    expect(await sh('n1', 'systole service add shop --unit shop --no-data')).toMatch(
      /note: .* has 5 s to stop its services/u,
    );
    await isHealthy();
    const holder = (): string => log().at(-1)?.split(' ')[1] ?? '';

    // Both standbys reboot at the same moment.
    const first = holder();
    const { pid } = lab.machine(first);
    await Promise.all(others(first).map((node) => machines.sh(node, 'systemctl reboot')));
    await eventually(async () => expect(await status(first)).toMatch(/is waiting for shop\S* on n\d to stop/u));
    await eventually(() =>
      expect(log().slice(1)).toEqual([`stopping ${first}`, `stopped ${first}`, expect.stringMatching(/^start/u)]),
    );
    await isHealthy();
    expect(lab.machine(first).pid).toBe(pid);

    // The active machine is suspended together with its watchdog.
    const suspended = holder();
    const [witness = ''] = others(suspended);
    const boot = lab.machine(suspended).pid;
    const signal = (name: NodeJS.Signals): void => processesOfMachine(boot).forEach((one) => sendSignal(one, name));
    signal('SIGSTOP');
    const standingStill = setInterval(() => appendFileSync(`/proc/${boot}/root${watchdogDevice}`, '.'), 500);
    try {
      await eventually(() => expect(holder()).not.toBe(suspended));
      expect(await status(witness)).toContain('declared down after the watchdog fencing timeout');
    } finally {
      clearInterval(standingStill);
      signal('SIGCONT');
    }
    const before = log();
    await eventually(() => expect(lab.machine(suspended).pid).not.toBe(boot));
    await isHealthy();
    expect(log()).toEqual(before);
    expect(await sh(suspended, 'journalctl -u systoled; systole status')).toContain('rebooted without a shutdown');

    // The same node boots without softdog.
    await sh('n1', 'systole --wait configure primitive web ocf:systole:dummy meta allow-duplicates=true');
    await sh('n1', `systole --wait configure location web-home web inf: ${suspended}`);
    await machines.sh(suspended, `printf '#!/bin/sh\\nexit 1\\n' >/usr/sbin/modprobe; systemctl reboot`);
    await eventually(async () => expect(await status(witness)).toContain(`${suspended} has no watchdog device`));
    await eventually(async () => expect(await sh(witness, 'systole resource locate web')).toContain(`on ${suspended}`));
    expect(log()).toEqual(before);

    // A stop that has been measured is a warning.
    await sh(witness, 'systole --wait resource stop shop');
    expect(await sh(witness, 'systole verify')).toMatch(/shop last took \S+ s to stop, but/u);
  });

  test('is proven only if the watchdog fires', async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    const sh = async (node: string, script: string): Promise<string> => (await machines.sh(node, script)).stdout;
    const init = await sh('n1', 'systole cluster init --name shop --watchdog --fencing-grace 10s');
    await sh('n1', 'systole net set timing.profile wan');
    for (const node of nodes.slice(1)) await sh(node, /systole cluster join \S+/u.exec(init)?.[0] ?? 'false');
    const prove = async (target: string): Promise<string> => {
      await eventually(async () =>
        expect(await sh('n2', 'systole --wait status simple')).toContain('3 of 3 nodes online'),
      );
      return await sh('n2', `systole --force stonith prove ${target}`);
    };
    expect(await prove('n3')).toContain('fencing of n3 is proven: its watchdog reset it');

    // Another feeder keeps this watchdog from firing. The daemon returns only after the others have declared the node down.
    await sh('n1', `systemd-run sh -c 'while printf x >${watchdogDevice}; do sleep 0.5; done'`);
    const proof = prove('n1');
    await sh('n1', 'until journalctl -b | grep -q "may reset within seconds"; do sleep 0.2; done');
    await sh('n1', 'systemctl --no-reload disable systoled');
    await eventually(async () => expect(await sh('n2', 'systole status')).toContain('n1 is offline'));
    await eventually(async () =>
      expect(await sh('n1', 'systemctl start systoled && echo started')).toContain('started'),
    );
    expect(await proof).toContain('n1 has rejoined, but its fencing is not proven');
  });
});
