/**
 * `pacemaker-schedulerd metadata` and its relatives: cluster options and common fence device parameters, in the format
 * of agent metadata. `pcs` reads it before it sets an option.
 */
import {
  clusterOptions,
  fenceParameters,
  type OptionDefinition,
  type OptionTable,
  writeXml,
  type XmlOutput,
} from '@systole/cib';
import { type Call, defineProgram } from './call/program.ts';
import { type CommandOutput, exitCodes, failure, likeVersion, success } from './call/command-context.ts';

interface Described extends OptionDefinition {
  readonly name: string;
}

/** Lists each option under its former names too, because scripts still use them. */
const describe = (table: OptionTable): readonly Described[] =>
  Object.entries(table).flatMap(([current, option]) =>
    [current, ...(option.formerNames ?? [])].map((name) => ({ ...option, name })),
  );

const isAboutAccess = ({ name }: Described): boolean => name === 'enable-acl' || name === 'cluster-ipc-limit';

/** The options, by the Pacemaker daemon that owns them. */
const described: Readonly<Record<string, { readonly title: string; readonly parameters: readonly Described[] }>> = {
  'pacemaker-schedulerd': {
    title: 'cluster options',
    parameters: describe(clusterOptions).filter((option) => !isAboutAccess(option)),
  },
  'pacemaker-based': {
    title: 'cluster options for access control',
    parameters: describe(clusterOptions).filter(isAboutAccess),
  },
  'pacemaker-controld': { title: 'cluster options of the controller: see pacemaker-schedulerd', parameters: [] },
  'pacemaker-fenced': { title: 'parameters common to all fence devices', parameters: describe(fenceParameters) },
};

const textElement = (name: string, text: string): XmlOutput => ({ name, attributes: { lang: 'en' }, content: text });

const contentTypes = {
  boolean: 'boolean',
  integer: 'integer',
  duration: 'time',
  choice: 'select',
  score: 'string',
  text: 'string',
};

function content({ type, default: value }: Described): XmlOutput {
  const attributes = { type: contentTypes[type.kind], ...(value === undefined ? {} : { default: value }) };
  if (type.kind !== 'choice') return { name: 'content', attributes };
  const words = [...(type.choices ?? []), ...Object.keys(type.aliases ?? {})];
  return {
    name: 'content',
    attributes,
    children: words.map((word) => ({ name: 'option', attributes: { value: word } })),
  };
}

function describeOptions({ program, args }: Call<never>): CommandOutput {
  const about = described[program];
  if (about === undefined || args.operands().join() !== 'metadata') {
    return failure(exitCodes.usage, 'only the command "metadata" is supported; the cluster\'s daemon is systoled');
  }
  const parameters = about.parameters.map((option) => ({
    name: 'parameter',
    attributes: { name: option.name },
    children: [textElement('longdesc', option.help), textElement('shortdesc', option.help), content(option)],
  }));
  const document = writeXml({
    name: 'resource-agent',
    attributes: { name: program, version: likeVersion },
    children: [
      { name: 'version', attributes: {}, content: '1.1' },
      textElement('longdesc', about.title),
      textElement('shortdesc', about.title),
      { name: 'parameters', attributes: {}, children: parameters },
    ],
  });
  return success(...document.trimEnd().split('\n'));
}

export const daemonMetadata = defineProgram({ options: {}, run: describeOptions });
