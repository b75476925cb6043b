/**
 * Runs the manual's shell blocks as a reader would.
 *
 * A block is a step if it begins with a comment such as `# On n1`, `# On n2 and n3`, `# On every node` or `# On a client`. A text
 * block after it is its expected output, in which `…` matches anything. If the comment says to repeat the step, as in
 * `# On a client, repeat until it succeeds`, it is retried.
 */
import { expect, vi } from 'vitest';
import type { InstalledMachines } from '../lab/installed-machines.ts';
import { read } from '../support/repository.ts';

export interface Step {
  /** Node names, or descriptions such as `every node`. */
  readonly places: readonly string[];
  readonly script: string;
  readonly output: string | undefined;
}

const codeBlock = /^( *)```(\w*)\n([\s\S]*?)\n *```$/gmu;

/** The code blocks that name their language, without their indentation. */
const blocksOf = (markdown: string): readonly { readonly language: string; readonly text: string }[] =>
  [...markdown.matchAll(codeBlock)]
    .map(([, indent = '', language = '', text = '']) => ({
      language,
      text: text.replaceAll(new RegExp(`^${indent}`, 'gmu'), ''),
    }))
    .filter(({ language }) => language !== '');

/** The text below a heading, including its subsections. */
export function sectionOf(page: string, heading: string): string {
  const text = read(page);
  // Shell comments look like headings.
  const prose = text.replaceAll(codeBlock, (block) => ' '.repeat(block.length));
  const headings = [...prose.matchAll(/^(#+) (.*)$/gmu)].map(({ 1: marks = '', 2: title, index }) => ({
    level: marks.length,
    title,
    index,
  }));
  const first = headings.find(({ title }) => title === heading);
  if (first === undefined) throw new Error(`${page} has no section "${heading}"`);
  return text.slice(
    first.index,
    headings.find(({ level, index }) => index > first.index && level <= first.level)?.index,
  );
}

export function stepsOf(markdown: string): readonly Step[] {
  const blocks = blocksOf(markdown);
  return blocks.flatMap(({ language, text: script }, index) => {
    const [, where] = /^# On ((?:\w+, )+\w+ and \w+|[^,:\n]+)/u.exec(script) ?? [];
    if (language !== 'sh' || where === undefined) return [];
    const next = blocks[index + 1];
    return [{ places: where.split(/, | and /u), script, output: next?.language === 'text' ? next.text : undefined }];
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

/** A reader repeats a step that says so, or that only observes the cluster, until its output appears. */
const isRepeated = (script: string): boolean => /^#.*\brepeat\b|^#.*\n(?:systole status|curl .*)$/u.test(script);

export interface Reader {
  /** The machines that a place in a step's comment stands for. */
  machinesAt(place: string): readonly string[];
  readonly sh: InstalledMachines['sh'];
  readonly eventually: typeof eventually;
}

/** Runs the steps in order. `TOKEN` is replaced with the join token that an earlier step has printed. */
export async function perform(steps: readonly Step[], reader: Reader): Promise<void> {
  let token = '';
  for (const { places, script, output } of steps) {
    const command = script.replaceAll(/\bTOKEN\b/gu, token);
    const run = async (node: string): Promise<void> => {
      const { code, stdout } = await reader.sh(node, command);
      expect(code, `${node}: ${command}\n${stdout}`).toBe(0);
      if (output !== undefined) expect(stdout, command).toMatch(outputPattern(output));
      token = /systole(?:-join)?1\.\S+/u.exec(stdout)?.[0] ?? token;
    };
    const nodes = places.flatMap((place) => reader.machinesAt(place));
    await Promise.all(nodes.map((node) => (isRepeated(script) ? reader.eventually(() => run(node)) : run(node))));
  }
}

/** Runs all steps of a page. @param adapt Changes a block before it is run. */
export async function follow(
  page: string,
  machines: InstalledMachines,
  adapt = (script: string): string => script,
): Promise<void> {
  const steps = stepsOf(read(page)).map((step) => ({ ...step, output: step.output && withLabAddresses(step.output) }));
  expect(steps.length).toBeGreaterThanOrEqual(3);
  await perform(steps, {
    machinesAt: (place) => (place === 'every node' ? machines.lab.nodes : [place === 'a client' ? 'client' : place]),
    sh: (node, script) => machines.sh(node, withLabAddresses(adapt(script))),
    eventually,
  });
}

export const eventually = (check: () => Promise<void>): Promise<void> =>
  vi.waitFor(check, { timeout: 60_000, interval: 500 });

/** The shell blocks in a section of a how-to guide. */
export const blocksIn = (page: string, heading: string): readonly string[] =>
  blocksOf(sectionOf(page, heading)).flatMap(({ language, text }) => (language === 'sh' ? [text] : []));
