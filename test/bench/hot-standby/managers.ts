/** The ways to run nginx on every node behind one address: the tutorial's commands, keepalived and Pacemaker. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Lab } from '../../lab/cluster.ts';
import { sleep, until } from '../../lab/command.ts';
import type { InstalledMachines } from '../../lab/installed-machines.ts';
import { missingKeepalived } from '../../lab/keepalived-pair.ts';
import type { Answer } from '../../lab/probe.ts';
import { processesOfMachine, sendSignal } from '../../lab/processes.ts';
import { stepsOf, withLabAddresses } from '../../netns/manual-steps.ts';
import { root } from '../../support/repository.ts';
import { ipAddress, SystemdPacemaker } from '../pacemaker/systemd-pacemaker.ts';

export const address = '10.77.0.100';
const waitMs = 180_000;

/** The machines, and a client that requests the page. */
export class Site {
  readonly lab: Lab;
  readonly machines: InstalledMachines;
  readonly #answers: Answer[] = [];

  constructor(machines: InstalledMachines) {
    this.lab = machines.lab;
    this.machines = machines;
  }

  /** The client runs until the result is disposed. */
  startClient(): AsyncDisposable {
    const probe = [process.execPath, join(root, 'test', 'lab', 'probe.ts'), `http://${address}/`, '10'];
    return this.machines.client.startScoped(probe, (line) => this.#answers.push(JSON.parse(line) as Answer));
  }

  async succeeds(node: string, script: string): Promise<boolean> {
    return (await this.machines.sh(node, script)).code === 0;
  }

  async sh(node: string, script: string): Promise<string> {
    const { code, stdout } = await this.machines.sh(node, script);
    if (code !== 0) throw new Error(`on ${node}, exit status ${code}: ${script}\n${stdout}`);
    return stdout;
  }

  onAll(script: string): Promise<unknown> {
    return Promise.all(this.lab.nodes.map((node) => this.sh(node, script)));
  }

  until(node: string, script: string): Promise<unknown> {
    return until(`${script} succeeds on ${node}`, () => this.succeeds(node, script), waitMs, 1000);
  }

  answersSince(time: number): readonly Answer[] {
    return this.#answers.filter(({ asked }) => asked >= time);
  }

  async answeringNode(): Promise<string> {
    const now = Date.now();
    const node = (): string | undefined => this.answersSince(now).find(({ from }) => from !== undefined)?.from;
    await until('the service answers', () => node() !== undefined, waitMs);
    return node() ?? '';
  }

  /** The processes are stopped first. Otherwise one could notice the death of another, and hand over gracefully. */
  async cutPower(node: string): Promise<void> {
    for (const pid of processesOfMachine(this.lab.machine(node).pid)) sendSignal(pid, 'SIGSTOP');
    await this.lab.powerOff(node);
  }

  async allServe(): Promise<void> {
    for (const node of this.lab.nodes) await this.until(node, 'curl -fsm 1 http://localhost/');
  }
}

/** What a power cut needs. */
export interface Manager {
  install(): Promise<unknown>;
  /** Waits until every node could take over. */
  ready(): Promise<unknown>;
  tune(isFast: boolean): Promise<unknown>;
  booted(node: string): Promise<unknown>;
}

/** What the other cases need. */
export interface OperatedManager extends Manager {
  /** Brings back a killed nginx. */
  restart(node: string): Promise<unknown>;
  moveFrom(holder: string): Promise<unknown>;
  /** Restarts nginx on all nodes, and stops at the first failure. Resolves to whether there was none. */
  deploy(holder: string): Promise<boolean>;
}

/** Follows the tutorial in a checkout, which may be that of an earlier release. */
export const systole = (site: Site, checkout: string): OperatedManager => ({
  install: async () => {
    const steps = stepsOf(readFileSync(join(checkout, 'docs/getting-started/tutorial.md'), 'utf8'));
    let token = '';
    for (const { places, script } of steps.slice(0, steps.findIndex((one) => one.script.includes('service add')) + 1)) {
      for (const node of places.includes('every node') ? site.lab.nodes : places) {
        const output = await site.sh(node, withLabAddresses(script).replaceAll(/\bTOKEN\b/gu, token));
        token = /systole-join1\.\S+/u.exec(output)?.[0] ?? token;
      }
    }
  },
  ready: async () => {
    await site.allServe();
    await site.until('n1', 'systole --wait resource cleanup; systole status simple');
  },
  tune: (isFast) => site.sh('n1', `systole net set timing.profile ${isFast ? 'fast' : 'lan'}`),
  // Repeated failures of one node would trigger flap damping.
  booted: async (node) => {
    await site.succeeds(node === 'n1' ? 'n2' : 'n1', `systole node readmit ${node}`);
    await site.until(node, 'systole cluster wait_for_startup');
  },
  restart: () => Promise.resolve(),
  moveFrom: (holder) => site.sh('n1', `systole resource move web ${holder === 'n1' ? 'n2' : 'n1'}`),
  deploy: () => site.succeeds('n1', 'systole service deploy web'),
});

const keepalivedConfiguration = (node: string, advertS: number): string => `
global_defs {
  vrrp_version 3
  script_user root
}
vrrp_script web {
  script "/usr/bin/curl -fso /dev/null http://localhost/"
  interval 1
}
vrrp_instance web {
  state BACKUP
  nopreempt
  interface eth0
  virtual_router_id 51
  priority ${200 - 50 * Number(node.slice(1))}
  advert_int ${advertS}
  virtual_ipaddress {
    ${address}/24
  }
  track_script {
    web
  }
}`;

export function keepalived(site: Site): OperatedManager {
  if (missingKeepalived !== undefined) throw new Error(missingKeepalived);
  const tune = async (isFast: boolean): Promise<void> => {
    for (const node of site.lab.nodes) {
      const text = keepalivedConfiguration(node, isFast ? 0.1 : 1);
      await site.sh(node, `cat >/etc/keepalived/keepalived.conf <<'END'${text}\nEND`);
    }
    await site.onAll('systemctl restart keepalived');
  };
  return {
    install: async () => {
      await site.onAll('hostname >/var/www/html/index.html; systemctl start nginx');
      await tune(false);
    },
    ready: async () => {
      await site.allServe();
      await sleep(2000);
    },
    tune,
    booted: (node) => site.until(node, 'systemctl start nginx keepalived'),
    restart: (node) => site.sh(node, 'systemctl restart nginx'),
    moveFrom: (holder) => site.sh(holder, 'systemctl restart keepalived'),
    deploy: async (holder) => {
      for (const node of [...site.lab.nodes.filter((one) => one !== holder), holder])
        if (!(await site.succeeds(node, 'systemctl restart nginx'))) return false;
      return true;
    },
  };
}

/** As long as keepalived's three advertisements at 0.1 s. */
const fastTokenMs = 300;

/** Fencing is disabled, so that the address moves as early as Pacemaker can move it. */
export function pacemaker(site: Site): Manager {
  const cluster = new SystemdPacemaker(site.machines);
  return {
    install: async () => {
      await site.onAll('hostname >/var/www/html/index.html');
      await cluster.start();
      await cluster.load(`${ipAddress('address', address)}
primitive server systemd:nginx op start timeout=100s op stop timeout=100s op monitor interval=2s timeout=100s
clone web server
colocation address-with-web inf: address web
order web-then-address Optional: web address
rsc_defaults resource-stickiness=100`);
    },
    ready: () => site.allServe().then(() => cluster.idle()),
    tune: (isFast) => cluster.setTokenTimeout(isFast ? fastTokenMs : undefined),
    booted: (node) => cluster.rejoin(node),
  };
}
