import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { run, until } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const dummy = `
primitive d1 ocf:systole:dummy op monitor interval=10s
property fencing-enabled=false
`;

/** A graceful shutdown first moves or stops the resources, and dummy resources stop immediately. */
const LEAVE_MAX_MS = 15_000;

describe('the built programs', skipIf(notHere), () => {
  test('run under the names that npm links to them', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'systole-npm-'));
    try {
      for (const [name, answer] of [
        ['systole', /^systole \d/],
        ['crm', /^systole \d/],
        ['systoled', /^systoled \d/],
      ] as const) {
        symlinkSync(join(root, 'packaging', 'npm', 'launch'), join(folder, name));
        const environment = { ...process.env, PATH: `${join(root, 'node_modules', '.bin')}:${process.env['PATH']}` };
        expect(await run([join(folder, name), '--version'], { environment })).toMatch(answer);
      }
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  test('plan, start a resource, and shut down gracefully on request', async () => {
    const nodes = ['n1', 'n2', 'n3'];
    const lab = await Lab.open({ nodes });
    try {
      await Promise.all(nodes.map((node) => lab.startDaemon(node)));
      await lab.settled(nodes);
      await lab.systole('n1', 'configure', 'load', 'update', await lab.file('d.crm', dummy));
      // The build puts the shell's code in a different place, and it must still find the agents.
      expect(await lab.systole('n1', 'ra', 'info', 'ocf:systole:dummy')).toContain('dummy');
      const runsOn = (): Promise<string> =>
        until('d1 runs', async () => {
          const status = await lab.status('n3');
          return status?.resources.find((one) => (one.id ?? one.rsc) === 'd1' && one.role === 'Started')?.nodes[0];
        });
      await runsOn();
      for (const [node, signal] of [
        ['n1', 'INT'],
        ['n2', 'TERM'],
      ] as const) {
        const { ended } = lab.daemon(node);
        let code: number | null | undefined;
        void ended.then((outcome) => (code = outcome.code));
        await lab.signalDaemon(node, signal);
        await until(`${node} has left`, () => code !== undefined, LEAVE_MAX_MS);
        expect(code).toBe(0);
      }
      expect(lab.log.filter(({ event }) => event === 'schedule.failed')).toEqual([]);
    } finally {
      await lab.close();
    }
  });
});
