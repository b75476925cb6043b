/**
 * Rules of Pacemaker's schema that the importer does not enforce. An edit must not introduce a violation, because tools validate the
 * XML that they read, and Pacemaker would reject the CIB after `takeover back`.
 */
import { findSection } from './sections.ts';
import type { Output } from './writer.ts';

/** Their `id` refers to another element, or is a name from outside the CIB. */
const foreignIds: ReadonlySet<string> = new Set([
  'node',
  'obj_ref',
  'resource_ref',
  'role',
  'role_ref',
  'acl_target',
  'acl_user',
]);

const needsId =
  /^(?:nvpair|op|rule|(?:\w+_)?expression|(?:instance|meta)_attributes|utilization|cluster_property_set|resource_set|recipient|fencing-level|acl_permission)$/;

const requiredSections = ['configuration', 'crm_config', 'nodes', 'resources', 'constraints'];

/** A date expression never matches unless it has one of these. */
const dateOperands: ReadonlyMap<string, readonly string[]> = new Map([
  ['gt', ['start']],
  ['lt', ['end']],
  ['in_range', ['start', 'end']],
]);

function dateExpressionProblem({ attributes, children = [] }: Output): string | undefined {
  const subject = `<date_expression id="${attributes['id'] ?? ''}">`;
  const operation = attributes['operation']?.trim().toLowerCase();
  if (operation === undefined)
    return `${subject} is missing the attribute "operation"; specify gt, lt, in_range or date_spec`;
  const requires = (what: string): string => `${subject} can never match: operation="${operation}" requires ${what}`;
  if (operation === 'date_spec')
    return children.some(({ name }) => name === 'date_spec') ? undefined : requires('a <date_spec> element');
  const operands = dateOperands.get(operation);
  if (operands === undefined || operands.some((key) => attributes[key] !== undefined)) return undefined;
  return requires(`the attribute "${operands.join('" or "')}"`);
}

function elementProblem({ name, attributes, children = [] }: Output): string | undefined {
  const has = (key: string): boolean => attributes[key] !== undefined;
  const { id } = attributes;
  if (has('id-ref')) return undefined;
  if (id === undefined) return needsId.test(name) ? `<${name}> is missing the attribute "id"` : undefined;
  if (!foreignIds.has(name) && !/^[\p{L}_][\p{L}\p{N}._-]*$/u.test(id))
    return `"${id}" is not a valid id: start with a letter, and use letters, digits, ".", "-" and "_"`;
  if (name === 'nvpair' && !has('name')) return `<nvpair id="${id}"> is missing the attribute "name"`;
  if (name === 'node' && !has('uname')) return `<node id="${id}"> is missing the attribute "uname"`;
  if (name === 'date_expression') return dateExpressionProblem({ name, attributes, children });
  if (name === 'group' && !children.some((child) => child.name === 'primitive'))
    return `the group ${id} must have a member; delete the group instead`;
  if (name === 'primitive' && has('template') && ['class', 'provider', 'type'].some(has))
    return `the primitive ${id} cannot have both a template and an agent`;
  return undefined;
}

function violations(root: Output): readonly string[] {
  const configuration = findSection(root, 'configuration') ?? root;
  const found = requiredSections
    .filter((name) => findSection(root, name) === undefined)
    .map((name) => `the CIB must have a <${name}> section`);
  for (const { children = [] } of [root, configuration]) {
    const repeated = children.find(({ name }, index) => children.findIndex((one) => one.name === name) !== index);
    if (repeated !== undefined) found.push(`the CIB can have only one <${repeated.name}> section`);
  }
  const seen = new Set<string>();
  const visit = (element: Output): void => {
    const problem = elementProblem(element);
    if (problem !== undefined) found.push(problem);
    const { id } = element.attributes;
    if (id !== undefined && !foreignIds.has(element.name)) {
      if (seen.has(id)) found.push(`the id "${id}" is already in use; ids must be unique`);
      seen.add(id);
    }
    for (const child of element.children ?? []) visit(child);
  };
  visit(configuration);
  return found;
}

/** The first violation that `after` has and the earlier CIB had not. */
export function newStrictViolation(before: () => Output, after: Output): string | undefined {
  const found = violations(after);
  const old = new Set(found.length === 0 ? [] : violations(before()));
  return found.find((text) => !old.has(text));
}
