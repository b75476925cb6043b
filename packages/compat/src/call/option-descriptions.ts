/**
 * `pacemaker-schedulerd metadata` and its relatives: cluster options and common fence device parameters, in the format
 * of agent metadata. `pcs` reads it before it sets an option; since 0.12, through Pacemaker 3's `--list-options`.
 */
import {
  clusterOptions,
  fenceParameters,
  type OptionDefinition,
  type OptionTable,
  resourceMeta,
  writeXml,
  type XmlOutput,
} from '@systole/cib';
import { type Call, defineProgram } from './program.ts';
import { type CommandOutput, exitCodes, failure, likeVersion, success } from './command-context.ts';
import { element } from './result-xml.ts';

interface Described extends OptionDefinition {
  readonly name: string;
}

/** Lists each option under its former names too, because scripts still use them. */
const describe = (table: OptionTable): readonly Described[] =>
  Object.entries(table).flatMap(([current, option]) =>
    [current, ...(option.formerNames ?? [])].map((name) => ({ ...option, name })),
  );

const isAboutAccess = ({ name }: Described): boolean => name === 'enable-acl' || name === 'cluster-ipc-limit';

interface OptionList {
  readonly title: string;
  readonly parameters: readonly Described[];
}

/** The options, by the Pacemaker daemon that owns them. */
const described: Readonly<Record<string, OptionList>> = {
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
  const words = type.kind === 'choice' ? [...(type.choices ?? []), ...Object.keys(type.aliases ?? {})] : [];
  return { name: 'content', attributes, children: words.map((word) => element('option', { value: word })) };
}

function describeOptions({ program, args }: Call<never>): CommandOutput {
  const about = described[program];
  if (about === undefined || args.operands().join() !== 'metadata') {
    return failure(exitCodes.usage, 'only the command "metadata" is supported; the cluster\'s daemon is systoled');
  }
  const xml = writeXml(metadata(program, about));
  return success(...xml.trimEnd().split('\n'));
}

function metadata(name: string, about: OptionList, more?: (option: Described) => XmlOutput['attributes']): XmlOutput {
  const parameters = about.parameters.map((option) => ({
    name: 'parameter',
    attributes: { name: option.name, ...more?.(option) },
    children: [textElement('longdesc', option.help), textElement('shortdesc', option.help), content(option)],
  }));
  return {
    name: 'resource-agent',
    attributes: { name, version: likeVersion },
    children: [
      { name: 'version', attributes: {}, content: '1.1' },
      textElement('longdesc', about.title),
      textElement('shortdesc', about.title),
      { name: 'parameters', attributes: {}, children: parameters },
    ],
  };
}

const lists = {
  cluster: { name: 'cluster-options', title: 'cluster options', table: clusterOptions },
  primitive: { name: 'primitive-meta', title: 'meta attributes of primitives', table: resourceMeta },
  fencing: { name: 'fence-attributes', title: 'parameters common to all fence devices', table: fenceParameters },
} as const;

/** `--list-options TYPE`. `types` are those that the calling tool accepts. */
export function listOptions(type: string | undefined, types: readonly (keyof typeof lists)[]): CommandOutput {
  const known = types.find((one) => one === type);
  if (known === undefined) return failure(exitCodes.usage, `--list-options takes ${types.join(' or ')}`);
  const { name, title, table } = lists[known];
  const parameters = describe(table);
  const flags = ({ unsupported, isInternal }: Described): XmlOutput['attributes'] => ({
    advanced: unsupported === undefined ? '0' : '1',
    generated: isInternal === true ? '1' : '0',
  });
  return {
    ...success(...parameters.map((option) => `  * ${option.name}: ${option.help}`)),
    xml: [metadata(name, { title, parameters }, flags)],
  };
}

export const daemonMetadata = defineProgram({ options: {}, run: describeOptions });
