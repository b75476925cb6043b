/**
 * Runs the manual's shell blocks as a reader would.
 *
 * `follow` runs a block if it begins with a comment such as `# On n1`, `# On every node` or `# On a client`. A text block after it is
 * its expected output, in which `…` matches anything.
 */
import { expect, vi } from 'vitest';
import type { InstalledMachines } from '../lab/installed-machines.ts';
import { read } from '../support/repository.ts';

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
export const withLabAddresses = (script: string): string =>
  script.replaceAll('10.0.0.', '10.77.0.').replaceAll('10.0.1.', '10.77.0.20');

/** Commands that only observe the cluster. A reader repeats these until the output appears. */
const isObservation = (script: string): boolean => /^#.*\n(?:systole status|curl .*)$/u.test(script);

/** @param adapt Changes a block before it is run. */
export async function follow(
  page: string,
  machines: InstalledMachines,
  adapt = (script: string): string => script,
): Promise<void> {
  const { lab } = machines;
  const steps = stepsOf(page);
  expect(steps.length).toBeGreaterThanOrEqual(3);
  let token = '';
  for (const { where, script, output } of steps) {
    const nodes = where === 'every node' ? [...lab.machines.keys()] : [where === 'a client' ? 'client' : where];
    const command = withLabAddresses(adapt(script)).replaceAll('TOKEN', token);
    const run = async (node: string): Promise<void> => {
      const { code, stdout } = await machines.sh(node, command);
      expect(code, `${command}\n${stdout}`).toBe(0);
      if (output !== undefined) expect(stdout, command).toMatch(outputPattern(output));
      token = /systole1\.\S+/u.exec(stdout)?.[0] ?? token;
    };
    await Promise.all(nodes.map((node) => (isObservation(script) ? eventually(() => run(node)) : run(node))));
  }
}

export const eventually = (check: () => Promise<void>): Promise<void> =>
  vi.waitFor(check, { timeout: 60_000, interval: 500 });

/** The shell blocks in a section of a how-to guide, without their indentation. */
export function blocksIn(page: string, heading: string): readonly string[] {
  const section = read(page)
    .split(/^## /mu)
    .find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`);
  return [...section.matchAll(/^( *)```sh\n([\s\S]*?)\n *```$/gmu)].map(([, indent = '', script = '']) =>
    script.replaceAll(new RegExp(`^${indent}`, 'gmu'), ''),
  );
}
