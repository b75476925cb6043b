/**
 * The manual's IPMI pair grows, has nodes replaced, changes an address, shrinks, and is restored on fresh machines, with the
 * commands of the manual. Prints the longest outage of each step.
 */
import process from 'node:process';
import { beforeAll, describe, expect, test } from 'vitest';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { Administrator } from './administrator.ts';
import { notHere } from './cluster.ts';
import { blocksIn, eventually, withLabAddresses } from './manual-steps.ts';

const required = [
  '/lib/systemd/systemd',
  '/lib/systemd/system/nginx.service',
  '/usr/bin/ipmi_sim',
  '/usr/sbin/fence_ipmilan',
];
const timeout = 900_000;

/** The shell blocks of a section, with the reader's own names and addresses. */
function manual(page: string, heading: string, own: Readonly<Record<string, string>> = {}): readonly string[] {
  const pattern = new RegExp(
    `\\b(?:${Object.keys(own)
      .map((word) => RegExp.escape(word))
      .join('|')})\\b`,
    'gu',
  );
  return blocksIn(`docs/how-to/${page}.md`, heading).map((script) =>
    script.replaceAll(pattern, (word) => own[word] ?? word),
  );
}

const otherThan = ({ nodes }: Administrator, node: string): string => nodes.find((one) => one !== node) ?? '';

const dcOf = async ({ lab, nodes }: Administrator): Promise<string> => (await lab.settled(nodes)).dc ?? '';

async function moveTo(administrator: Administrator, node: string): Promise<void> {
  if ((await administrator.server()) === node) return;
  await administrator.step(`planned move to ${node}`, { starts: 1 }, () =>
    administrator.run(node, `systole --wait resource move web ${node}`),
  );
}

/** Steps 3 to 6 of "Add a node". */
async function join(administrator: Administrator, node: string, address: string): Promise<void> {
  const own = { n3: node, '10.0.0.3': address };
  const [, , printToken = '', joinCluster = '', start = '', online = ''] = manual('nodes', 'Add a node', own);
  const member = otherThan(administrator, node);
  const [token = ''] = /systole-once1\.\S+/u.exec(await administrator.run(member, printToken)) ?? [];
  await administrator.run(node, `echo ${token} | ${joinCluster.replace('cluster join', 'cluster join -').trim()}`);
  await administrator.run(node, start);
  await administrator.lab.settled([member, node]);
  await administrator.run(member, `systole cluster diff\n${online}`);
}

async function addThirdNode(administrator: Administrator): Promise<void> {
  const [add = '', setUpFencing = ''] = manual('nodes', 'Add a node');
  await administrator.run('n1', `${add}\n${setUpFencing}`);
  await join(administrator, 'n3', '10.0.0.3');
  administrator.nodes = ['n1', 'n2', 'n3'];
}

/** The lab's new machine is connected to the old one's IPMI controller. */
async function replace(administrator: Administrator, node: string, address: string): Promise<void> {
  const [, , prepare = ''] = manual('nodes', 'Replace a node', { n2: node, '10.0.0.12': address });
  const member = otherThan(administrator, node);
  await administrator.run(member, prepare);
  await administrator.newMachine(node, address);
  await administrator.run(member, 'systole stonith verify');
  await join(administrator, node, address);
}

/** The machine fails and cannot be powered on, so its reboot never completes and the operator has to confirm that it is down. */
async function replaceDead(administrator: Administrator, node: string, address: string): Promise<void> {
  const { lab } = administrator;
  const [confirm = ''] = manual('nodes', 'Replace a node', { n2: node });
  const [boot, commands] = [lab.boot.bind(lab), lab.power.log.length];
  lab.boot = () => Promise.resolve();
  await lab.powerOff(node);
  await lab.until(`${node} is being fenced`, () =>
    lab.power.log.slice(commands).some(({ command }) => command === 'on'),
  );
  await administrator.run(otherThan(administrator, node), `${confirm} --force`);
  await replace(administrator, node, address);
  lab.boot = boot;
}

async function changeAddress(administrator: Administrator, node: string, address: string): Promise<void> {
  const { lab } = administrator;
  const own = { n2: node, '10.0.0.12': address, '10.0.0.2': lab.address(node) };
  const blocks = manual('network', 'Change the IP address of a node', own);
  await administrator.run(node, blocks.join('\n'));
  lab.setAddress(node, withLabAddresses(address));
}

/** Shuts the machine down gracefully, and waits until it has booted again. */
async function reboot(administrator: Administrator, node: string): Promise<void> {
  const { lab } = administrator;
  const { off } = lab.machine(node);
  await administrator.run(node, 'systemctl start --no-block reboot.target');
  await off;
  await lab.until(`${node} has rejoined`, async () => (await lab.status(node))?.quorate === true, 120_000);
}

async function rebootInStandby(administrator: Administrator, node: string): Promise<void> {
  const [standby = '', online = ''] = manual('maintenance', 'Take a node out of service', { n1: node });
  await administrator.run(node, standby);
  await reboot(administrator, node);
  await administrator.run(node, online);
}

async function remove(administrator: Administrator, node: string): Promise<void> {
  const own = { n3: node, power3: `power${administrator.lab.number(node)}` };
  const [removeNode = '', deleteDevice = '', clear = ''] = manual('nodes', 'Remove a node', own);
  const member = otherThan(administrator, node);
  expect(await administrator.run(member, removeNode)).toContain('two-node mode is enabled');
  await administrator.run(member, deleteDevice);
  await administrator.run(node, clear);
  administrator.nodes = administrator.nodes.filter((one) => one !== node);
}

async function restartWholeCluster(administrator: Administrator): Promise<void> {
  const { lab, nodes } = administrator;
  await administrator.run(nodes[0] ?? '', manual('maintenance', 'Shut down the whole cluster').join('\n'));
  for (const node of nodes)
    await eventually(async () => void (await administrator.run(node, '! systemctl is-active systoled')));
  await Promise.all(nodes.map((node) => administrator.run(node, 'systole cluster start --all')));
  await lab.settled(nodes);
}

/** Backs the cluster up, loses all of its machines, and restores it on new ones with other addresses. */
async function restore(administrator: Administrator, isUnicast: boolean, arbiter?: string): Promise<void> {
  const { lab, nodes, machines } = administrator;
  const [first = ''] = nodes;
  const own = { 'root/cluster.backup': `${machines.shared.slice(1)}/cluster.backup` };
  const before = await administrator.run(first, 'systole configure show | sort');
  await administrator.run(first, manual('backup', 'Back up only the configuration', own).join('\n'));
  await Promise.all(nodes.map((node) => lab.powerOff(node)));

  const addressOf = (node: string): string => `10.0.0.${50 + lab.number(node)}`;
  await Promise.all(nodes.map((node) => administrator.newMachine(node, addressOf(node))));
  const [restartArbiter = ''] = manual('backup', 'Restore the whole cluster (disaster recovery)', own);
  const [restoreNode = '', restoreConfiguration = ''] = manual('backup', 'Rebuild the cluster from a file', own);
  if (arbiter !== undefined) await administrator.run(arbiter, restartArbiter);
  for (const node of nodes) {
    const option = isUnicast ? `--peers ${nodes.map(addressOf).join(',')}` : `--address ${addressOf(node)}`;
    await administrator.run(node, restoreNode.replace('\n', ` ${option}\n`));
  }
  await lab.settled(nodes);
  await administrator.run(first, `${restoreConfiguration}\nsystole stonith verify`);
  expect(await administrator.run(first, 'systole configure show | sort')).toBe(before);
}

async function cutPower(administrator: Administrator): Promise<void> {
  const { lab } = administrator;
  const node = await administrator.server();
  await administrator.step(`power cut of ${node} (not planned)`, { starts: 1, fenced: node }, async () => {
    await lab.powerOff(node);
    await lab.until(`${node} has rejoined`, async () => (await lab.status(node))?.quorate === true, 120_000);
  });
}

describe('the IPMI pair', skipIf(notHere, needs(...required).unmet), () => {
  let debianPackage: string;
  beforeAll(async () => {
    debianPackage = await buildDebianPackage();
  });

  test.for(['multicast', 'unicast'])(
    'is changed and restored as the manual says, over %s',
    { timeout },
    async (transport) => {
      const isUnicast = transport === 'unicast';
      await using administrator = await Administrator.open(debianPackage, isUnicast ? '--peers 10.0.0.1,10.0.0.2' : '');
      const step = administrator.step.bind(administrator);
      for (const node of ['n2', 'n1', 'n2', 'n1']) await moveTo(administrator, node);
      await step('add n3', { starts: 0 }, () => addThirdNode(administrator));

      // Each change hits the node that is the DC and runs the service.
      const target = async (): Promise<string> => {
        const dc = await dcOf(administrator);
        await moveTo(administrator, dc);
        return dc;
      };
      const healthy = await target();
      await step(`replace healthy ${healthy}`, { starts: 1 }, () => replace(administrator, healthy, '10.0.0.21'));
      const dead = await target();
      await step(`replace dead ${dead} (not planned)`, { starts: 1, fenced: dead }, () =>
        replaceDead(administrator, dead, '10.0.0.31'),
      );
      const moved = await target();
      await step(`change the address of ${moved}`, { starts: 0 }, () =>
        changeAddress(administrator, moved, '10.0.0.41'),
      );
      await step(`reboot ${moved} in standby`, { starts: 1 }, () => rebootInStandby(administrator, moved));
      const removed = await target();
      await step(`remove ${removed}`, { starts: 1 }, () => remove(administrator, removed));
      const idle = otherThan(administrator, await administrator.server());
      await step(`reboot ${idle}, which runs no service`, { starts: 0 }, () => reboot(administrator, idle));

      // After the restore, fencing works only if the secret is back.
      const setSecret = administrator.nodes
        .map(
          (node) => `echo secret | systole --force resource secret power${administrator.lab.number(node)} set password`,
        )
        .join('\n');
      for (const node of administrator.nodes) await administrator.run(node, setSecret);
      await administrator.run(idle, 'systole --wait resource cleanup');
      await step('stop and start the whole cluster', { starts: 1 }, () => restartWholeCluster(administrator));
      await step('restore on fresh machines', { starts: 1 }, () => restore(administrator, isUnicast));
      await cutPower(administrator);
      process.stdout.write(`\n${transport}\n${administrator.figures.join('\n')}\n`);
    },
  );

  test('with an arbiter that survives it is restored on fresh machines', { timeout }, async () => {
    await using administrator = await Administrator.open(debianPackage);
    const { shared } = administrator.machines;
    const step = administrator.step.bind(administrator);
    await step('add an arbiter', { starts: 0 }, async () => {
      const [derive = '', add = ''] = manual('split-brain', 'Add an arbiter', { '10.0.0.9': '10.0.0.3' });
      await administrator.run('n1', `cd ${shared}\n${derive}`);
      const file = "echo 'clusters: [{ name: web, key: web.key }]' >/etc/systole/arbiter.yaml";
      await administrator.run('n3', `install -Dm600 -t /etc/systole ${shared}/web.key\n${file}`);
      // The unit's sandbox hides the directory that the lab's package is linked to.
      await administrator.run('n3', `rm /usr/lib/systole\ncp -a ${shared}/package/usr/lib/systole /usr/lib`);
      await administrator.run('n3', 'systemctl enable --now systole-arbiter');
      await administrator.run('n1', add);
    });
    for (const node of ['n2', 'n1']) await moveTo(administrator, node);
    for (const node of ['n1', 'n2'])
      await step(`reboot ${node} without standby`, { starts: 1 }, () => reboot(administrator, node));
    await step('restore on fresh machines', { starts: 1 }, async () => {
      await restore(administrator, false, 'n3');
      await eventually(async () =>
        expect(await administrator.run('n1', 'systole quorum status')).toContain('3 of 3 votes'),
      );
    });
    await cutPower(administrator);

    // A device that still controls a retired machine is noticed.
    await administrator.run('n1', 'systole --wait quorum device remove');
    await administrator.lab.powerOff('n3');
    await administrator.run('n1', 'systole --wait resource param power2 set ip 10.0.1.3');
    const verify = () => administrator.machines.sh('n1', 'systole stonith verify');
    expect((await verify()).stdout).toContain('power2 reports n2 as off');
    // The warning becomes an error once the members have queried the device themselves.
    await eventually(async () => expect((await verify()).code).toBe(1));
    process.stdout.write(`\narbiter\n${administrator.figures.join('\n')}\n`);
  });
});
