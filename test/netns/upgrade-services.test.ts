/** The package of the latest release is upgraded under clients, with the services that its own `service add` has created. */
import { basename } from 'node:path';
import process from 'node:process';
import type { StatusReport } from '@systole/api';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { runAsRoot } from '../lab/installed-machines.ts';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';
import { openSetup } from '../service-faults/open-setup.ts';
import { serviceAddress, type Setup } from '../service-faults/setup.ts';
import { compose } from '../service-faults/setups/compose.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { drainAndUpgrade, installPackage, restartInPlace } from './upgrade-steps.ts';

const members = ['n1', 'n2'];

/** A hot standby as in the tutorial, a Compose project, and a target. Each responds with the name of its node. */
const services = [
  { name: 'web', options: '--unit nginx --stateless', ip: '10.77.0.101', port: 80, program: { unit: 'nginx.service' } },
  {
    name: 'stack',
    options: '--compose /srv/shop --no-data',
    ip: serviceAddress,
    port: 8080,
    program: { compose: '/srv/shop' },
  },
  {
    name: 'billing',
    options: '--unit billing.target',
    ip: '10.77.0.102',
    port: 8081,
    program: { unit: 'billing.target' },
  },
] as const;
type Service = (typeof services)[number];

const checkOf = ({ port }: Service): string => `http://localhost:${port}/`;
const addCommand = (service: Service): string =>
  `systole service add ${service.name} ${service.options} --ip ${service.ip} --check ${checkOf(service)}`;

/** Has a line for each run of the target's job. */
const jobLog = '/var/log/billing-migrate.log';

const install = `
cd /srv/shop; docker-compose down
cd /etc/systemd/system
cat >billing.target <<END
[Unit]
Wants=billing-migrate.service billing-api.service
END
cat >billing-migrate.service <<END
[Unit]
PartOf=billing.target
Before=billing-api.service
[Service]
Type=oneshot
ExecStart=/bin/sh -c "echo migrated >>${jobLog}"
END
cat >billing-api.service <<END
[Unit]
PartOf=billing.target
[Service]
ExecStart=/bin/busybox httpd -f -p 8081 -h /srv/billing
Restart=always
END
mkdir /srv/billing; touch ${jobLog}
hostname | tee /var/www/html/index.html /srv/shop/www/index.html /srv/billing/index.html
systemctl daemon-reload; systemctl enable --now nginx`;

/** The output changes whenever a unit, a process or a container starts or stops, or the job runs. */
const listProcesses = `
systemctl show --property Id,ActiveState,InvocationID,MainPID nginx billing.target billing-api
pgrep --parent "$(cat /run/nginx.pid)"
docker ps --all --quiet | xargs -r docker inspect --format '{{.Name}} {{.Id}} {{.State.Status}} {{.State.Pid}} {{.State.StartedAt}}'
cat ${jobLog}`;

/** With the clients' pause of 0.3 s, this many requests outlast the longest monitor interval of the services, 10 s. */
const requestsPerMonitor = 40;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 90_000, interval: 1000 });

const onMembers = (cluster: SystemdCluster, script: string): Promise<string[]> =>
  Promise.all(members.map((node) => cluster.sh(node, script)));

const json = async <Result>(cluster: SystemdCluster, node: string, command: string): Promise<Result> =>
  JSON.parse(await cluster.sh(node, `systole --json ${command} 2>/dev/null`)) as Result;

/** One client for each service. It records the page, or the error, of every request. */
function startClients({ lab }: SystemdCluster) {
  const results = { web: [] as string[], stack: [] as string[], billing: [] as string[] };
  for (const { name, ip, port } of services) {
    const loop = `while sleep 0.3; do curl -fsSm 5 http://${ip}:${port}/; done`;
    lab.client.start(['sh', '-c', loop], (line) => results[name].push(line));
  }
  const count = (): number => Math.min(...Object.values(results).map(({ length }) => length));
  return {
    results,
    awaitMonitors: (): Promise<unknown> => {
      const wanted = count() + requestsPerMonitor;
      return eventually(() => expect(count()).toBeGreaterThanOrEqual(wanted));
    },
  };
}

/** The nodes on which the service responds at the node's own address. */
async function runningOn(cluster: SystemdCluster, { port }: Service): Promise<readonly string[]> {
  const requests = members.map((node) => `curl -fsm 5 http://${cluster.lab.address(node)}:${port}/ || :`);
  return (await cluster.sh('client', requests.join('\n'))).split('\n').filter(Boolean);
}

const activeNode = (cluster: SystemdCluster, { ip, port }: Service): Promise<string> =>
  cluster.sh('client', `curl -fsSm 5 http://${ip}:${port}/`);

/** What a node reports, as far as both releases have it. */
async function reportOn(cluster: SystemdCluster, node: string) {
  const status = await json<StatusReport>(cluster, node, 'status');
  return {
    configuration: await cluster.sh(node, 'systole configure show'),
    problems: [...status.failures, ...status.fencing, ...(status.degraded ?? []), ...(status.ranTwice ?? [])],
    nodes: status.nodes.map(({ name, state, standby = false, maintenance = false }) => [
      name,
      state,
      standby,
      maintenance,
    ]),
    resources: status.resources
      .filter(({ agent }) => agent?.startsWith('stonith:') !== true)
      .map(({ id, role, nodes, flags }) => [id, role, ...nodes, ...flags].join(' '))
      .toSorted(),
    // The description of a service's data is text for people, which a release may reword.
    services: (await json<readonly { data?: object }[]>(cluster, node, 'service list')).map(({ data, ...row }) => ({
      ...row,
      data: data && { ...data, description: undefined },
    })),
  };
}

/** What scripts and monitoring systems see. They may get warnings while the members run different releases. */
async function healthOf(cluster: SystemdCluster) {
  const { troubles = [] } = await json<StatusReport>(cluster, 'n1', 'status');
  const exitStatuses: Record<string, number> = {};
  for (const command of [
    'status simple',
    'cluster health',
    'cluster diff',
    'verify',
    'resilience',
    'node reboot --dry-run',
  ])
    exitStatuses[command] = (await cluster.trySh('n1', `systole ${command}`)).code;
  return { findings: troubles.map(({ code }) => code), exitStatuses };
}

const needed = needs('ipmi_sim', 'fence_ipmilan', '/lib/systemd/system/nginx.service', ...compose.needs);
const skipped = skipIf(notHere, needed.unmet, await withoutRelease());

describe('the services of the latest release', { ...skipped, timeout: 1_200_000 }, () => {
  let oldPackage: string;
  let newPackage: string;
  beforeAll(async () => {
    oldPackage = (await buildReleased()).debianPackage;
    newPackage = await buildDebianPackage();
  }, 600_000);

  async function openOldCluster(stack: AsyncDisposableStack): Promise<SystemdCluster> {
    const setup: Setup = {
      ...compose,
      machines: () => Promise.resolve({ usesApt: true }),
      install: async (cluster, cleanUp) => {
        await compose.install(cluster, cleanUp);
        await cluster.onAll(`${install}\ncd /root; cp ${newPackage} .; ln ${basename(newPackage)} systole.deb`);
      },
      configure: services.map(addCommand).join('\n'),
    };
    const cluster = await openSetup(setup, oldPackage, stack);
    // For `LAB_LOG`.
    stack.defer(async () => {
      for (const node of members)
        await cluster.trySh(node, 'journalctl --quiet --output short-precise --unit systoled');
    });
    await cluster.lab.settled(members);
    return cluster;
  }

  async function expectUpgraded(cluster: SystemdCluster): Promise<void> {
    const version = await cluster.sh('n1', 'dpkg-deb --field /root/systole.deb Version');
    for (const node of members) expect(await json(cluster, node, 'status')).toMatchObject({ version });
  }

  test('keep running during an upgrade without moving services, and can then be changed, moved and removed', async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = await openOldCluster(stack);
    const sh = (script: string): Promise<string> => cluster.sh('n1', script);
    const clients = startClients(cluster);
    const removedAddresses: string[] = [];
    for (const node of members)
      cluster.lab.machine(node).start(['ip', '-oneline', 'monitor', 'address'], (line) => {
        if (line.startsWith('Deleted')) removedAddresses.push(`${node}: ${line}`);
      });
    const processes = await onMembers(cluster, listProcesses);
    const expectUndisturbed = async (step: string): Promise<void> => {
      await clients.awaitMonitors();
      expect.soft(await onMembers(cluster, listProcesses), step).toEqual(processes);
      expect.soft(removedAddresses, step).toEqual([]);
      for (const service of services)
        expect.soft([...new Set(clients.results[service.name])], step).toEqual([await activeNode(cluster, service)]);
    };
    await expectUndisturbed('before the upgrade');
    const [report, health] = [await reportOn(cluster, 'n1'), await healthOf(cluster)];
    expect.soft(report.problems).toEqual([]);
    expect.soft(await sh('systole status')).toMatch(/^Survives/mu);
    expect.soft((await onMembers(cluster, `wc -l <${jobLog}`)).toSorted()).toEqual(['0', '1']);

    // After the installation, the old daemon runs the new agents, and serves the new shell.
    for (const node of members)
      for (const script of [installPackage, restartInPlace(node)]) {
        await cluster.sh(node, `cd /root\n${script}`);
        await expectUndisturbed(`${node}: ${script}`);
        for (const one of members)
          expect.soft(await reportOn(cluster, one), `${node}: ${script}`).toMatchObject(report);
      }
    await expectUpgraded(cluster);
    expect.soft(await healthOf(cluster)).toEqual(health);

    for (const service of services) {
      const { name, ip, program } = service;
      const options = { ...('unit' in program ? { units: [program.unit] } : program), ip: [ip] };
      const shown = () => json(cluster, 'n2', `service show ${name}`);
      expect.soft(await shown()).toMatchObject({ definition: { ...options, check: checkOf(service) } });
      expect.soft(await sh(addCommand(service))).toContain('nothing to change');
      const check = `${checkOf(service)}index.html`;
      await sh(`systole service set ${name} --check ${check}`);
      expect.soft(await shown()).toMatchObject({ definition: { ...options, check }, manualEdits: [] });
    }
    await expectUndisturbed('service set');
    expect.soft(await sh('systole status')).toMatch(/^Survives/mu);
    process.stdout.write(`${Object.values(clients.results).flat().length} requests before the first move\n`);

    for (const service of services) {
      const destination = (await activeNode(cluster, service)) === 'n1' ? 'n2' : 'n1';
      await sh(`systole --wait resource move ${service.name} ${destination}`);
      await eventually(() => expect(clients.results[service.name].at(-1)).toBe(destination));
      expect.soft(await runningOn(cluster, service)).toEqual(service.name === 'web' ? members : [destination]);
    }
    expect.soft(removedAddresses).toHaveLength(services.length);
    expect.soft(await onMembers(cluster, `wc -l <${jobLog}`)).toEqual(['1', '1']);
    expect.soft((await reportOn(cluster, 'n1')).problems).toEqual([]);

    for (const service of services) {
      await sh(`systole service remove ${service.name}`);
      expect.soft(await runningOn(cluster, service)).toEqual([]);
      expect.soft((await onMembers(cluster, 'ip -oneline address')).join()).not.toContain(`${service.ip}/`);
    }
    expect.soft(await sh('systole configure show')).not.toMatch(/\b(?:web|stack|billing)\b/u);
    const findDropIns = "find /etc/systemd/system /run/systemd/system -regex '.*/\\(nginx\\|billing\\).*systole.*'";
    await eventually(async () => expect(await onMembers(cluster, findDropIns)).toEqual(['', '']));
  });

  test('are healthy after a rolling upgrade', async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = await openOldCluster(stack);
    const clients = startClients(cluster);
    await clients.awaitMonitors();
    const [{ configuration, nodes }, health] = [await reportOn(cluster, 'n1'), await healthOf(cluster)];

    // The last node's command also waits for the other's turn, which exceeds the lab's usual timeout on a busy host.
    await Promise.all(
      members.map(async (node) => {
        const { code, stdout } = await runAsRoot(cluster.lab.machine(node), drainAndUpgrade, 600_000);
        expect(code, `${node}: ${stdout}`).toBe(0);
      }),
    );
    await cluster.lab.settled(members, 240_000);
    await clients.awaitMonitors();

    await expectUpgraded(cluster);
    const rows = [];
    for (const service of services) {
      const { name, ip } = service;
      const active = await activeNode(cluster, service);
      const running = name === 'web' ? members : [active];
      expect.soft(await runningOn(cluster, service)).toEqual(running);
      rows.push({ service: name, state: 'healthy', addresses: [ip], activeNode: active, nodes: running });
      const failed = clients.results[name].filter((result) => !members.includes(result));
      process.stdout.write(`${name}: ${failed.length} of ${clients.results[name].length} requests failed\n`);
    }
    expect.soft(await reportOn(cluster, 'n1')).toMatchObject({ configuration, nodes, problems: [], services: rows });
    expect.soft(await healthOf(cluster)).toEqual(health);
  });
});
