/**
 * Parses agent metadata: parameters and actions. OCF agents and fence agents share one model, because their XML differs
 * only in details.
 *
 * Metadata is untrusted, so its size is checked before parsing. Invalid metadata is reported and then treated as
 * absent. Most agents declare a wrong version, so decisions are based on the actions that they offer wherever possible.
 */
import { parseXml, type XmlElement, XmlText } from '@rgrove/parse-xml';
import { defined, fail, ok, readDuration, type Result } from '@systole/kernel';

export interface AgentDescription {
  readonly name: string;
  readonly version?: string;
  /** The OCF version that the agent declares. */
  readonly standard?: string;
  readonly shortDescription: string;
  readonly longDescription: string;
  readonly parameters: readonly ParameterDescription[];
  readonly actions: readonly ActionDescription[];
}

export interface ParameterDescription {
  readonly name: string;
  readonly shortDescription: string;
  readonly longDescription: string;
  /** The declared type: `string`, `integer`, `boolean`, `select`, `time`, … */
  readonly type: string;
  readonly default?: string;
  /** The allowed values of a `select`. */
  readonly options: readonly string[];
  readonly isRequired: boolean;
  /**
   * The values of the parameters in this group must together be unique to one resource. Also set by the older
   * `unique=1`.
   */
  readonly uniqueGroup?: string;
  /** A change can be applied to a running resource with `reload-agent`. */
  readonly isReloadable: boolean;
  readonly isPrivate: boolean;
  readonly isDeprecated: boolean;
  /** The replacement for a deprecated parameter. */
  readonly replacedBy?: string;
}

export interface ActionDescription {
  readonly name: string;
  readonly timeoutMs?: number;
  readonly intervalMs?: number;
  readonly startDelayMs?: number;
  readonly depth?: string;
  readonly role?: string;
  /** All XML attributes, including `automatic` and `on_target` of fence agents. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** The size limit for metadata. The largest among Debian's agents is 60 kB. */
export const descriptionBytesMax = 1024 * 1024;

const closing = '</resource-agent>';

/** The error is a message for the agent's author. */
export function parseDescription(text: string): Result<AgentDescription, string> {
  if (text.length > descriptionBytesMax) return fail(`the metadata is too large (${text.length} bytes)`);
  const begin = text.search(/<(?:\?xml|!DOCTYPE|!--|resource-agent)/);
  if (begin === -1) return fail('the agent printed no XML');
  let root: XmlElement | null;
  try {
    // Some agents print other text before or after the XML.
    const end = text.lastIndexOf(closing);
    const xml = end < begin ? text.slice(begin).trimEnd() : text.slice(begin, end + closing.length);
    root = parseXml(xml, { ignoreUndefinedEntities: true }).root;
  } catch (error) {
    return fail(
      `the metadata is not valid XML: ${error instanceof Error ? error.message.split('\n')[0] : String(error)}`,
    );
  }
  if (root === null || root.name !== 'resource-agent') return fail('the metadata has no resource-agent element');
  return ok({
    name: root.attributes['name'] ?? '',
    ...defined({
      version: childText(root, 'version') || root.attributes['version'],
      standard: childText(root, 'version') || undefined,
    }),
    shortDescription: root.attributes['shortdesc'] ?? childText(root, 'shortdesc'),
    longDescription: childText(root, 'longdesc'),
    parameters: elements(child(root, 'parameters'), 'parameter').map(parameter),
    actions: elements(child(root, 'actions'), 'action').map(action),
  });
}

/**
 * The action that applies changed parameters to a running resource: `reload-agent` since OCF 1.1, and `reload` before.
 * In OCF 1.1, `reload` makes the service reread its own configuration.
 */
export function reloadAction({ actions, standard }: AgentDescription): 'reload-agent' | 'reload' | undefined {
  const offers = (name: string): boolean => actions.some((action) => action.name === name);
  if (offers('reload-agent')) return 'reload-agent';
  const [, major = '1', minor = '0'] = /^(\d+)\.(\d+)/.exec(standard ?? '') ?? [];
  const isBefore11 = Number(major) < 1 || (Number(major) === 1 && Number(minor) < 1);
  return isBefore11 && offers('reload') ? 'reload' : undefined;
}

/** The parameters whose change requires a restart, or undefined if the agent cannot reload at all. */
export function restartParameters(description: AgentDescription): readonly string[] | undefined {
  switch (reloadAction(description)) {
    case 'reload-agent':
      return description.parameters.filter(({ isReloadable }) => !isReloadable).map(({ name }) => name);
    case 'reload':
      return description.parameters.filter(({ uniqueGroup }) => uniqueGroup !== undefined).map(({ name }) => name);
    case undefined:
      return undefined;
  }
}

/**
 * The parameters that must not be displayed: those that the agent marks as private, and the usual names for
 * credentials.
 */
export function privateParameters(description: AgentDescription | undefined): ReadonlySet<string> {
  const usual = ['password', 'passwd', 'user'];
  return new Set([
    ...usual,
    ...(description?.parameters ?? []).filter(({ isPrivate }) => isPrivate).map(({ name }) => name),
  ]);
}

function parameter(element: XmlElement): ParameterDescription {
  const content = child(element, 'content');
  const attributes = element.attributes;
  const uniqueGroup = attributes['unique-group'] ?? (isTrue(attributes['unique']) ? attributes['name'] : undefined);
  return {
    name: attributes['name'] ?? '',
    shortDescription: childText(element, 'shortdesc'),
    longDescription: childText(element, 'longdesc'),
    type: content?.attributes['type'] ?? 'string',
    ...defined({ default: content?.attributes['default'] ?? attributes['default'] }),
    options: elements(content, 'option').map((option) => option.attributes['value'] ?? ''),
    isRequired: isTrue(attributes['required']),
    ...defined({ uniqueGroup }),
    isReloadable: isTrue(attributes['reloadable']),
    isPrivate: isTrue(attributes['private']),
    isDeprecated: isTrue(attributes['deprecated']) || child(element, 'deprecated') !== undefined,
    ...defined({ replacedBy: child(child(element, 'deprecated'), 'replaced-with')?.attributes['name'] }),
  };
}

function action(element: XmlElement): ActionDescription {
  const { attributes } = element;
  const millis = (name: string): number | undefined => readDuration(attributes[name] ?? '')?.ms;
  return {
    name: attributes['name'] ?? '',
    ...defined({
      timeoutMs: millis('timeout'),
      intervalMs: millis('interval'),
      startDelayMs: millis('start-delay'),
      depth: attributes['depth'],
      role: attributes['role'],
    }),
    attributes: { ...attributes },
  };
}

const isTrue = (text: string | undefined): boolean => text === '1' || text?.toLowerCase() === 'true';

const child = (element: XmlElement | undefined, name: string): XmlElement | undefined => elements(element, name)[0];

const elements = (element: XmlElement | undefined, name: string): readonly XmlElement[] =>
  (element?.children ?? []).filter(
    (node): node is XmlElement => node.type === 'element' && (node as XmlElement).name === name,
  );

/** Returns the text of the first child with that name, with its line breaks and without indentation. */
function childText(element: XmlElement, name: string): string {
  const found = child(element, name);
  if (found === undefined) return '';
  return found.children
    .map((node) => (node instanceof XmlText ? node.text : ''))
    .join('')
    .split('\n')
    .map((line) => line.trim())
    .join('\n')
    .trim();
}
