/** The routes by which an operator can submit a statement to a real daemon. */
import { join } from 'node:path';
import { type Cib, diff, escapeXml, exportCib, selectXml } from '@systole/cib';
import type { Mistake } from '../../packages/simulator/src/plan/mistakes.ts';
import { type Line, memberOf, type Statement, withStatement } from '../../packages/simulator/src/plan/statement.ts';
import type { Lab } from '../lab/cluster.ts';
import type { Finished } from '../lab/command.ts';
import { root } from '../support/repository.ts';

export interface Outcome {
  readonly isAccepted: boolean;
  /** The refusal, or the warnings. */
  readonly message: string;
}

interface Submission {
  readonly lab: Lab;
  readonly node: string;
  readonly cib: Cib;
  readonly mistake: Mistake;
}

export interface Route {
  readonly name: string;
  /** Absent: it can submit any mistake. */
  readonly canSubmit?: (mistake: Mistake, cib: Cib) => boolean;
  readonly submit: (submission: Submission) => Promise<Outcome>;
}

const outcomeOf = ({ code, stderr }: Finished): Outcome => ({ isAccepted: code === 0, message: stderr.trim() });

async function runTool(
  { lab, node }: Submission,
  tool: string,
  words: readonly string[],
  input = '',
): Promise<Outcome> {
  return outcomeOf(
    await lab.machine(node).tryRun([join(root, 'packages', 'ra', 'helpers', tool), ...words], { input }),
  );
}

const pairsOf = ({ settings }: Line): string => settings.map(({ name, value }) => `${name}="${value}"`).join(' ');

function textOf(statement: Statement): string {
  const { keyword, id, subject, lines } = statement;
  const sections = (chosen: readonly Line[]): string =>
    chosen.map((line) => ` \\\n  ${line.section} ${line.operation ?? ''} ${pairsOf(line)}`).join('');
  switch (keyword) {
    case 'primitive':
      return `primitive ${id} ${subject}${sections(lines)}`;
    case 'clone': {
      const [meta, own] = [
        lines.filter(({ section }) => section === 'meta'),
        lines.filter(({ section }) => section !== 'meta'),
      ];
      return `primitive ${memberOf(statement)} ${subject}${sections(own)}\nclone ${id} ${memberOf(statement)}${sections(meta)}`;
    }
    case 'location':
      return `location ${id} ${subject.replace(' ', ' 10: ')}`;
    case 'node':
      return `node ${id} ${lines.map((line) => `attributes ${pairsOf(line)}`).join(' ')}`;
    default:
      return lines.map((line, index) => `${keyword} ${id}-${index}: ${pairsOf(line)}`).join('\n');
  }
}

const sections: Readonly<Record<Statement['keyword'], string>> = {
  primitive: 'resources',
  clone: 'resources',
  location: 'constraints',
  node: 'nodes',
  property: 'crm_config',
  rsc_defaults: 'rsc_defaults',
  op_defaults: 'op_defaults',
};

const changed = ({ cib, mistake }: Submission): Cib => ({
  ...cib,
  configuration: withStatement(cib.configuration, mistake.statement),
});

/** In XML, a misspelt attribute of an operation is an attribute of its element, not a parameter. */
function sectionXml(submission: Submission): string {
  const section = selectXml(exportCib(changed(submission)), `//${sections[submission.mistake.statement.keyword]}`);
  if (!section.ok) throw new Error(section.error);
  return (section.value[0] ?? '').replaceAll(
    /(<op [^>]*)>\s*<instance_attributes [^>]*>\s*<nvpair id="[^"]*" name="([^"]*)" value="([^"]*)"\/>\s*<\/instance_attributes>\s*<\/op>/g,
    (_whole, start: string, name: string, value: string) => `${start} ${name}="${escapeXml(value)}"/>`,
  );
}

/** Linux starts no program with a longer argument (`MAX_ARG_STRLEN`). */
const fitsArgument = (value: string): boolean => Buffer.byteLength(value) < 128 * 1024;

export const routes: readonly Route[] = [
  {
    name: 'shell',
    submit: async ({ lab, node, mistake }) =>
      outcomeOf(await lab.trySystole(node, ['configure', 'load', 'update', '-'], `${textOf(mistake.statement)}\n`)),
  },
  {
    name: 'HTTP',
    submit: async (submission) => {
      const { lab, node, cib } = submission;
      const body = { change: diff(cib, changed(submission)) };
      try {
        const { warnings = [] } = await lab.ask<{ warnings?: readonly { text: string }[] }>(
          node,
          'POST',
          '/v1/cib/change',
          body,
        );
        return { isAccepted: true, message: warnings.map(({ text }) => text).join('\n') };
      } catch (error) {
        if (!(error instanceof Error) || !error.message.includes('"error"')) throw error;
        return { isAccepted: false, message: error.message };
      }
    },
  },
  {
    name: 'cibadmin',
    submit: (submission) =>
      runTool(
        submission,
        'cibadmin',
        ['--replace', '--scope', sections[submission.mistake.statement.keyword], '--xml-pipe'],
        sectionXml(submission),
      ),
  },
  {
    name: 'crm_resource',
    canSubmit: ({ statement, at }, { configuration }) =>
      (at?.line.section === 'meta' || (at?.line.section === 'params' && statement.keyword === 'primitive')) &&
      fitsArgument(at.setting.value) &&
      configuration.resources.some(({ id }) => id === statement.id),
    submit: (submission) => {
      const { statement, at } = submission.mistake;
      const setting = ['--set-parameter', at?.setting.name ?? '', '--parameter-value', at?.setting.value ?? ''];
      return runTool(submission, 'crm_resource', [
        '--resource',
        statement.id,
        ...(at?.line.section === 'meta' ? ['--meta'] : []),
        ...setting,
      ]);
    },
  },
  {
    name: 'crm_attribute',
    canSubmit: ({ at }) => at?.line.section === 'set' && fitsArgument(at.setting.value),
    submit: (submission) => {
      const { statement, at } = submission.mistake;
      const scope = statement.keyword === 'node' ? ['--node', statement.id] : ['--type', sections[statement.keyword]];
      return runTool(submission, 'crm_attribute', [
        ...scope,
        '--name',
        at?.setting.name ?? '',
        '--update',
        at?.setting.value ?? '',
      ]);
    },
  },
];
