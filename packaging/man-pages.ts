/** Converts the reference in `docs/reference` to man pages. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

const root = join(import.meta.dirname, '..');

interface ManPage {
  readonly name: string;
  readonly section: number;
  readonly summary: string;
  /** Markdown without a title. */
  readonly body: () => string;
}

/** A page of the reference, without its title. */
const reference = (name: string): string =>
  readFileSync(join(root, 'docs', 'reference', `${name}.md`), 'utf8').replace(/^# .*\n/u, '');

/** The text under one second-level heading. */
function part(name: string, heading: string): string {
  const found = reference(name)
    .split(/^## /mu)
    .find((text) => text.startsWith(`${heading}\n`));
  if (found === undefined) throw new Error(`docs/reference/${name}.md has no section "${heading}"`);
  return found.slice(heading.length);
}

const description = (text: string): string => `## Description\n${text}`;

const pages: readonly ManPage[] = [
  {
    name: 'systole',
    section: 8,
    summary: 'configure and operate a high-availability cluster',
    body: () => `${description(reference('commands'))}\n## Exit status\n${part('exit-codes', 'systole')}`,
  },
  {
    name: 'systoled',
    section: 8,
    summary: 'high-availability cluster daemon',
    body: () => `${description(part('daemons', 'systoled'))}\n## Exit status\n${part('exit-codes', 'systoled')}`,
  },
  {
    name: 'systole-arbiter',
    section: 8,
    summary: 'tie-breaker for Systole clusters',
    body: () => description(part('daemons', 'systole-arbiter')),
  },
  {
    name: 'systole-remote',
    section: 8,
    summary: 'run resources on a remote node of a Systole cluster',
    body: () => description(part('daemons', 'systole-remote')),
  },
  {
    name: 'systole.yaml',
    section: 5,
    summary: 'configuration files of Systole',
    body: () => description(reference('configuration')),
  },
  {
    name: 'systole-options',
    section: 7,
    summary: 'cluster properties and meta attributes',
    body: () => description(reference('options')),
  },
  {
    name: 'systole-agents',
    section: 7,
    summary: 'resource and fence agents included with Systole',
    body: () => description(reference('agents')),
  },
  {
    name: 'systole-events',
    section: 7,
    summary: 'log events and status findings of Systole',
    body: () => description(reference('events')),
  },
];

/** The roff source of every man page, by its path under `/usr/share/man`. */
export function manPages(version: string): ReadonlyMap<string, string> {
  const converter = join(root, 'node_modules', '.bin', 'marked-man');
  return new Map(
    pages.map((page) => {
      const { name, section, summary } = page;
      const others = pages.filter((other) => other !== page).map((other) => `**${other.name}**(${other.section})`);
      const input = [
        `# ${name}(${section}) -- ${summary}`,
        forTerminal(page.body()),
        '## SEE ALSO',
        others.join(', '),
        'The complete manual is in `/usr/share/doc/systole/docs`.',
      ].join('\n\n');
      const args = [converter, '--manual', 'Systole Manual', '--version', version];
      const roff = execFileSync(process.execPath, args, { input, encoding: 'utf8' });
      // No hyphenation or justification, which would break up commands and paths.
      return [`man${section}/${name}.${section}`, roff.replace(/^\.TH .*\n/mu, '$&.nh\n.ad l\n')];
    }),
  );
}

/** Rewrites what suits only a browser: links, comments, tables of contents, wrapped lines and wide tables. */
function forTerminal(markdown: string): string {
  // Code blocks are at the odd indexes.
  const parts = markdown.split(/(^```[\s\S]*?^```$)/mu);
  return parts
    .map((text, index) =>
      index % 2 === 1
        ? text
        : text
            .replaceAll(/^<!--.*-->\n|^- \[.*\]\(#.*\)\n/gmu, '')
            .replaceAll(/\[([^\]]+)\]\([^)\s]+\)/gu, '$1')
            .replaceAll(/(?<=^[^#|\n].*)\n *(?![-|#\s]|\d\. |$)/gmu, ' ')
            .replaceAll(/(?:^\|.*\n)+/gmu, tableAsList)
            .replaceAll(/^## .*/gmu, (heading) => heading.toUpperCase()),
    )
    .join('');
}

/** Each row becomes an item: its first cell and the labeled middle cells, then the last cell on a new line. */
function tableAsList(table: string): string {
  const [head = [], , ...rows] = table
    .trimEnd()
    .split('\n')
    .map((line) =>
      line
        .split(/(?<!\\)\|/u)
        .slice(1, -1)
        .map((cell) => cell.trim().replaceAll('\\|', '|')),
    );
  const endsInDescription = head.length === 2 || head.at(-1) === 'Description';
  const items = rows.map(([term = '', ...cells]) => {
    const labeled = (endsInDescription ? cells.slice(0, -1) : cells).map(
      (cell, index) => `${head[index + 1]}: ${cell}`,
    );
    const details = labeled.length === 0 ? '' : ` (${labeled.join('; ')})`;
    return `- ${term}${details}${endsInDescription ? `\n  ${cells.at(-1)}` : ''}\n`;
  });
  return items.join('');
}
