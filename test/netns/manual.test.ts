/**
 * Runs the README and the tutorial as a reader would, on machines with systemd and the Debian package.
 *
 * A shell block is run if it begins with a comment such as `# On n1`, `# On every node` or `# On a client`. A text block after it is
 * its expected output, in which `…` matches anything.
 */
import { existsSync } from 'node:fs';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { buildDebianPackage } from '../support/build.ts';
import { read } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const missing = (...paths: readonly string[]): boolean => paths.some((path) => !existsSync(path));

interface Step {
  readonly where: string;
  readonly script: string;
  readonly output: string | undefined;
}

function stepsOf(page: string): readonly Step[] {
  const blocks = [...read(page).matchAll(/^```(\w+)\n([\s\S]*?)\n```$/gmu)];
  return blocks.flatMap(([, language, script = ''], index) => {
    const [, where] = /^# On (every node|a client|n\d)\b/u.exec(script) ?? [];
    if (language !== 'sh' || where === undefined) return [];
    const [, nextLanguage, nextText] = blocks[index + 1] ?? [];
    return [{ where, script, output: nextLanguage === 'text' ? nextText : undefined }];
  });
}

const outputPattern = (expected: string): RegExp =>
  new RegExp(
    `^${expected
      .split('…')
      .map((text) => RegExp.escape(text))
      .join('[\\s\\S]*?')}$`,
    'mu',
  );

/** The manual's nodes are in 10.0.0.0/24, and their IPMI controllers in 10.0.1.0/24. */
const withLabAddresses = (script: string): string =>
  script.replaceAll('10.0.0.', '10.77.0.').replaceAll('10.0.1.', '10.77.0.20');

/** Commands that only observe the cluster. A reader repeats these until the output appears. */
const isObservation = (script: string): boolean => /^#.*\n(?:systole status|curl .*)$/u.test(script);

async function follow(page: string, machines: InstalledMachines): Promise<void> {
  const { lab } = machines;
  const steps = stepsOf(page);
  expect(steps.length).toBeGreaterThanOrEqual(3);
  let token = '';
  for (const { where, script, output } of steps) {
    const nodes = where === 'every node' ? [...lab.machines.keys()] : [where === 'a client' ? 'client' : where];
    const command = withLabAddresses(script).replaceAll('TOKEN', token);
    const run = async (node: string): Promise<void> => {
      const { code, stdout } = await machines.sh(node, command);
      expect(code, `${command}\n${stdout}`).toBe(0);
      if (output !== undefined) expect(stdout, command).toMatch(outputPattern(output));
      token = /systole1\.\S+/u.exec(stdout)?.[0] ?? token;
    };
    await Promise.all(nodes.map((node) => (isObservation(script) ? eventually(() => run(node)) : run(node))));
  }
}

const eventually = (check: () => Promise<void>): Promise<void> => vi.waitFor(check, { timeout: 60_000, interval: 500 });

describe.skipIf(
  notHere !== undefined || missing('/lib/systemd/systemd', '/lib/systemd/system/nginx.service', '/usr/bin/curl'),
)('the manual', () => {
  let debianPackage: string;
  beforeAll(async () => {
    debianPackage = await buildDebianPackage();
  });

  test('the tutorial produces the output that it shows', { timeout: 240_000 }, async () => {
    await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2', 'n3']);
    await follow('docs/getting-started/tutorial.md', machines);
  });

  test.skipIf(missing('/usr/bin/ipmi_sim', '/usr/sbin/fence_ipmilan'))(
    "the README's cluster fails over, and does not fail back when the node has rebooted",
    { timeout: 240_000 },
    async () => {
      await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2']);
      const { lab } = machines;
      const boards = new ManagementBoards(lab);
      await boards.open();
      try {
        await follow('README.md', machines);
        const outputOf = async (node: string, script: string): Promise<string> =>
          (await machines.sh(node, script)).stdout;
        expect((await machines.sh('n1', 'systole stonith verify')).code).toBe(0);
        expect(await outputOf('n1', 'systole --json verify')).not.toMatch(/"(?:warning|error)"/u);

        await machines.sh('n1', 'systole resource move web n2');
        await lab.powerOff('n2');
        // Fencing reboots n2, whose daemon starts at boot.
        await eventually(async () => {
          expect(await outputOf('n1', 'systemctl is-active nginx')).toBe('active\n');
          expect(lab.machine('n2').isOn).toBe(true);
        });
        await lab.settled(['n1', 'n2']);
        expect(await outputOf('client', 'curl -so /dev/null -w %{http_code} http://10.77.0.100/')).toBe('200');
        expect(await outputOf('n1', 'systemctl is-active nginx')).toBe('active\n');
        expect(await outputOf('n2', 'systemctl is-active nginx')).toBe('inactive\n');
      } finally {
        await boards.close();
      }
    },
  );
});
