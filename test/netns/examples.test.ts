/** Follows the READMEs of the examples on machines with systemd and one BMC each. Only the BMCs' addresses are replaced. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { buildDebianPackage } from '../support/build.ts';
import { read } from '../support/repository.ts';
import { notHere } from './cluster.ts';
import { follow } from './manual-steps.ts';

const eventually = (check: () => Promise<void>): Promise<void> =>
  vi.waitFor(check, { timeout: 90_000, interval: 1000 });

describe.skipIf(notHere !== undefined || process.env['LAB_EXAMPLES'] !== '1')(
  'the example',
  { timeout: 400_000 },
  () => {
    let debianPackage: string;
    beforeAll(async () => {
      debianPackage = await buildDebianPackage();
    });

    type Shell = (node: string, script: string) => Promise<string>;

    async function withExample(
      name: string,
      nodes: readonly string[],
      use: (sh: Shell, machines: InstalledMachines) => Promise<void>,
    ): Promise<void> {
      await using machines = await openInstalledMachines(debianPackage, nodes);
      const sh: Shell = async (node, script) => {
        const { code, stdout } = await machines.sh(node, script);
        expect(code, `${script}\n${stdout}`).toBe(0);
        return stdout.trim();
      };
      const boards = new ManagementBoards(machines.lab);
      await boards.open();
      try {
        const created = await sh(
          'n1',
          `systole cluster init --name lab --address 10.77.0.1 --nodes ${nodes.join()} ${nodes.length === 2 ? '--two-node' : ''}`,
        );
        const [token] = /systole1\.\S+/u.exec(created) ?? [];
        for (const node of nodes.slice(1))
          await sh(node, `systole cluster join ${token} --address ${machines.lab.address(node)}`);
        // The lab's machines skip these steps of a real boot.
        await Promise.all(
          nodes.map((node) =>
            sh(
              node,
              'systemd-tmpfiles --create --prefix=/run/haproxy; systemctl start systemd-journald-dev-log.socket systemd-journald; systole cluster start',
            ),
          ),
        );
        await sh('n1', 'systole cluster wait_for_startup');
        await writeFile(
          join(machines.shared, `${name}.crm`),
          read(`examples/${name}/${name}.crm`).replaceAll('10.77.2.', '10.77.0.20'),
        );
        await follow(`examples/${name}/README.md`, machines, (script) => `cd ${machines.shared}\n${script}`);
        expect(await sh('n1', 'systole --json verify')).not.toMatch(/"(?:warning|error)"/u);
        await use(sh, machines);
      } catch (error) {
        throw new Error(`${String(error)}\n${(await machines.sh('n1', 'systole status full')).stdout}`, {
          cause: error,
        });
      } finally {
        await boards.close();
      }
    }

    const holderOf = (sh: Shell, ask = 'n1'): Promise<string> => sh(ask, 'systole status query address get-nodes');

    test('postgresql keeps an acknowledged row when the primary loses power', () =>
      withExample('postgresql', ['n1', 'n2'], async (sh, { lab }) => {
        const sql = (node: string, text: string): Promise<string> =>
          sh(node, `runuser -l postgres -c 'psql -tAc "${text}"'`);
        await eventually(async () => expect(await holderOf(sh)).toMatch(/^n[12]$/u));
        const primary = await holderOf(sh);
        const standby = primary === 'n1' ? 'n2' : 'n1';
        await eventually(async () =>
          expect(await sh('n1', `systole node attribute ${standby} show pgsql-data-status`)).toContain(
            'STREAMING|SYNC',
          ),
        );
        await sql(primary, 'CREATE TABLE orders AS SELECT 7 AS id; GRANT ALL ON orders TO replicator');

        await lab.powerOff(primary);
        const query =
          'PGPASSWORD=secret PGCONNECT_TIMEOUT=2 psql -h 10.77.0.100 -U replicator -qtAc "UPDATE orders SET id = id RETURNING id" postgres';
        await eventually(async () => expect(await sh('client', query)).toBe('7'));
      }));

    test('haproxy serves from another node after a power cut', () =>
      withExample('haproxy', ['n1', 'n2', 'n3'], async (sh, { lab }) => {
        const serves = (): Promise<void> =>
          eventually(async () =>
            expect(await sh('client', 'curl -m 2 -so /dev/null -w %{http_code} http://10.77.0.100/health')).toBe('200'),
          );
        await serves();
        await lab.powerOff(await holderOf(sh));
        await serves();
      }));
  },
);
