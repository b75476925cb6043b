/** The ways to run the services: Systole, keepalived, Pacemaker, and systemd alone. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingKeepalived } from '../../lab/keepalived-pair.ts';
import { missingPacemaker } from '../../lab/pacemaker.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { ipAddress, SystemdPacemaker } from '../pacemaker/systemd-pacemaker.ts';
import { namesOf, type Service, serviceOf, writing } from './units.ts';

/** The kinds of `systole service add`, with the intervals at which it checks them. The peers get the same intervals. */
const checkIntervalS = { stateless: 2, 'no-data': 5 } as const;
type Kind = keyof typeof checkIntervalS;

export interface Manager {
  start(): Promise<unknown>;
  /** Runs these services, which include those of earlier calls. */
  run(services: readonly Service[], hasChecks: boolean): Promise<unknown>;
  /** Absent if the manager does not fence. */
  readonly fencing?: Fencing;
}

interface Fencing {
  /** Adds `crm configure` text. */
  load(text: string): Promise<unknown>;
  setStandby(node: string, isStandby: boolean): Promise<unknown>;
  /** Waits until a node that has booted is a member, and the cluster is idle. */
  rejoin(node: string, survivor: string): Promise<unknown>;
}

export interface Contender {
  readonly name: string;
  readonly debianPackage: string;
  readonly fences: boolean;
  readonly isSystole?: true;
  readonly managerOf: (cluster: SystemdCluster, kind: Kind) => Manager;
}

export interface Settings {
  /** The numbers of services, in ascending order. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  readonly seconds: number;
  readonly restS: number;
  readonly showsSteps: boolean;
}

const settleMs = 240_000;

function underSystole(cluster: SystemdCluster, kind: Kind, profile: string): Manager {
  const first = serviceOf(1);
  let template: string | undefined;
  const settled = (): Promise<unknown> => cluster.lab.settled(cluster.nodes, settleMs);
  const load = async (text: string): Promise<void> => {
    await cluster.sh('n1', `${writing('/root/update.crm', text)}systole --wait configure load update /root/update.crm`);
    await settled();
  };
  const addFirst = async (): Promise<string> => {
    await cluster.sh('n1', `systole service add s1 --unit s1 --ip ${first.address} --check ${first.check} --${kind}`);
    return cluster.sh('n1', `systole configure show s1 s1-ip s1-server ${kind === 'stateless' ? 's1-ip-with-s1' : ''}`);
  };
  return {
    start: async () => {
      await cluster.form(profile);
    },
    // `service add` takes seconds, so the other services are copies of the first one's configuration.
    run: async (services, hasChecks) => {
      if (services.length === 0) return;
      template ??= await addFirst();
      const text = hasChecks ? template : template.replace(/health-check=\S+/u, '');
      const copies = services.map(({ name, address, check }) =>
        text
          .replaceAll(/\bs1\b/gu, name)
          .replace(first.address, address)
          .replace(first.check, check),
      );
      await load(copies.join('\n'));
    },
    fencing: {
      load,
      setStandby: (node, isStandby) =>
        cluster.sh('n1', `systole --force --wait node ${isStandby ? 'standby' : 'online'} ${node}`),
      rejoin: async (node, survivor) => {
        // Repeated failures of one node would trigger flap damping.
        await cluster.trySh(survivor, `systole node readmit ${node}`);
        await settled();
      },
    },
  };
}

export const systole = (name: string, debianPackage: string, profile: string): Contender => ({
  name,
  debianPackage,
  fences: true,
  isSystole: true,
  managerOf: (cluster, kind) => underSystole(cluster, kind, profile),
});

async function startUnits(cluster: SystemdCluster, services: readonly Service[]): Promise<void> {
  if (services.length > 0) await cluster.onAll(`systemctl start ${namesOf(services).join(' ')}`);
}

/** The baseline: the units run, and nothing checks them. */
export const systemdAlone = (debianPackage: string): Contender => ({
  name: 'systemd alone',
  debianPackage,
  fences: false,
  managerOf: (cluster) => ({ start: () => Promise.resolve(), run: (services) => startUnits(cluster, services) }),
});

/** A contender that manages nothing, beside the same units. The difference from the contender is what the services add. */
export const withoutServices = (contender: Contender): Contender => ({
  ...contender,
  name: `${contender.name} without services`,
  managerOf: (cluster, kind) => ({
    ...contender.managerOf(cluster, kind),
    run: (services) => startUnits(cluster, services),
  }),
});

const vrrpScript = ({ name, check }: Service, kind: Kind): string => `
vrrp_script ${name} {
  script "/usr/bin/curl -fso /dev/null ${check}"
  interval ${checkIntervalS[kind]}
}`;

const vrrpInstance = ({ name, number, address }: Service, hasCheck: boolean): string => `
vrrp_instance ${name} {
  interface eth0
  virtual_router_id ${number}
  virtual_ipaddress {
    ${address}/24
  }
  ${hasCheck ? `track_script {\n    ${name}\n  }` : ''}
}`;

export function keepalived(debianPackage: string): Contender {
  if (missingKeepalived !== undefined) throw new Error(missingKeepalived);
  const managerOf = (cluster: SystemdCluster, kind: Kind): Manager => ({
    start: () => Promise.resolve(),
    run: async (services, hasChecks) => {
      if (services.length === 0) return;
      await startUnits(cluster, services);
      const blocks = services.map((one) => (hasChecks ? vrrpScript(one, kind) : '') + vrrpInstance(one, hasChecks));
      const text = `global_defs {\n  script_user root\n}${blocks.join('')}`;
      await cluster.onAll(`${writing('/etc/keepalived/keepalived.conf', text)}systemctl restart keepalived`);
    },
  });
  return { name: 'keepalived', debianPackage, fences: false, managerOf };
}

const resourceGroup = ({ name, address, check }: Service, kind: Kind, hasCheck: boolean): string => `
${ipAddress(`${name}-ip`, address)}
primitive ${name}-server systemd:${name} op start timeout=100s op monitor interval=${checkIntervalS[kind]}s timeout=100s
primitive ${name}-check ocf:bench:http-check params url=${check} meta target-role=${hasCheck ? 'Started' : 'Stopped'} op monitor interval=${checkIntervalS[kind]}s timeout=20s
group ${name} ${kind === 'stateless' ? `${name}-server ${name}-ip` : `${name}-ip ${name}-server`} ${name}-check meta resource-stickiness=100`;

function underPacemaker(cluster: SystemdCluster, kind: Kind): Manager {
  const pacemakerCluster = new SystemdPacemaker(cluster.machines);
  const load = (text: string): Promise<void> => pacemakerCluster.load(text);
  return {
    start: async () => {
      const agent = '/usr/lib/ocf/resource.d/bench/http-check';
      await cluster.onAll(`mkdir "$(dirname ${agent})"
cat >${agent} <<'AGENT'\n${readFileSync(join(import.meta.dirname, 'http-check'), 'utf8')}AGENT
${writing('/usr/sbin/fence_netns', '#!/bin/sh\nexec /usr/lib/systole/packages/stonith/agents/fence_netns "$@"')}
chmod +x ${agent} /usr/sbin/fence_netns`);
      await pacemakerCluster.start();
    },
    run: async (services, hasChecks) => {
      if (kind === 'stateless') await startUnits(cluster, services); // Pacemaker would take seconds for each
      if (services.length > 0) await load(services.map((one) => resourceGroup(one, kind, hasChecks)).join('\n'));
    },
    fencing: {
      load,
      setStandby: (node, isStandby) => pacemakerCluster.setStandby(node, isStandby),
      rejoin: (node) => pacemakerCluster.rejoin(node),
    },
  };
}

export function pacemaker(debianPackage: string): Contender {
  if (missingPacemaker !== undefined) throw new Error(missingPacemaker);
  return { name: 'Pacemaker', debianPackage, fences: true, managerOf: underPacemaker };
}
