/** Validates a CIB from an untrusted source: first against the schema, then for unique ids and valid references. */
import { clusterMembersMax, fail, ok, type Result } from '@systole/kernel';
import { Ajv, type ErrorObject, type ValidateFunction } from 'ajv';
import { changedElements } from '../changes/changed-elements.ts';
import { emptyCib } from '../configuration/empty.ts';
import { membersOf as resourceMembers } from '../configuration/primitives.ts';
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { newProblemsOutside } from './outside.ts';
import { checkReferences, type Problem } from './references.ts';
import { named } from './values.ts';
import { cib as cibSchema } from './cib.ts';

export type { Problem };

/** Maximum number of problems reported at a time. The rest appear once these are fixed. */
const problemsMax = 20;

/** The problems from which those are chosen. Each is compared with all the others. */
const comparedMax = 500;

/** Validates `value` as a CIB. Returns it, or the problems found. */
export const checkCib = (value: unknown): Result<Cib, readonly Problem[]> => {
  const validate = validatorOf();
  const problems = validate(value)
    ? referenceProblems((value as Cib).configuration)
    : (validate.errors ?? []).slice(0, problemsMax).map((error) => toProblem(error, value));
  return problems.length === 0 ? ok(value as Cib) : fail(problems.slice(0, problemsMax));
};

/**
 * Validates `after` as the result of a change to `before`, reporting only new problems. A member running a later
 * release may have set fields that this release does not know, and those must not block unrelated changes.
 */
export function checkChangedCib(before: Cib, after: Cib): Result<Cib, readonly Problem[]> {
  const malformed = newFormProblems(before, after);
  // References can be checked only if the document matches the schema.
  const problems =
    malformed.length > 0 || before.configuration === after.configuration ? malformed : newProblems(before, after);
  return problems.length === 0 ? ok(after) : fail(problems.slice(0, problemsMax));
}

/** Validates only the elements that differ, so that the cost does not grow with the size of the CIB. */
export function newFormProblems(before: Cib, after: Cib): readonly Problem[] {
  const part = (from: Cib, to: Cib): Cib => ({
    ...to,
    configuration: changedElements(from.configuration, to.configuration),
    status: from.status === to.status ? emptyCib.status : to.status,
  });
  const changed = part(before, after);
  const isValid: (value: unknown) => boolean = validatorOf();
  if (isValid(changed)) return [];
  const problems = added(formProblems(part(after, before)), formProblems(changed)).slice(0, comparedMax);
  // A union reports a mismatch for each alternative. The deepest path is in the one that was meant.
  return problems.filter(
    ({ path }) => !problems.some((other) => other.path.length > path.length && isNear(other.path, path)),
  );
}

/** Whether `path` is inside the object that `other` names or whose `kind` or `type` it names. */
const isNear = (path: string, other: string): boolean =>
  path.startsWith(other.replace(/\.(?:kind|type)$/, '')) && !/\.(?:kind|type)$/.test(path);

function added(before: readonly Problem[], after: readonly Problem[]): readonly Problem[] {
  const known = new Set(before.map(({ path, message }) => `${path}: ${message}`));
  const distinct = new Map(after.map((problem) => [`${problem.path}: ${problem.message}`, problem]));
  return [...distinct].flatMap(([text, problem]) => (known.has(text) ? [] : problem));
}

function newProblems(before: Cib, after: Cib): readonly Problem[] {
  const members = membersOf(after);
  if (members.length > clusterMembersMax && members.length > membersOf(before).length) {
    const path = `configuration.nodes[${members.at(-1)?.id ?? ''}]`;
    const message = `a cluster has at most ${clusterMembersMax} nodes; this change would make ${members.length}`;
    return [{ path, message, advice: 'add further machines as remote nodes' }];
  }
  const broken = touchesIds(before.configuration, after.configuration) ? referenceProblems(after.configuration) : [];
  const newlyBroken = broken.length === 0 ? [] : added(referenceProblems(before.configuration), broken);
  return newlyBroken.length > 0 ? newlyBroken : newProblemsOutside(before.configuration, after.configuration);
}

/** Whether a change can affect `checkReferences`, which reads the whole configuration. Most changes only set values. */
function touchesIds(before: Configuration, after: Configuration): boolean {
  const outline = (resource: Resource): unknown => [
    resource.id,
    resource.kind,
    resource.kind === 'primitive'
      ? [resource.template, resource.agent === undefined]
      : resourceMembers(resource).map(outline),
  ];
  const ids = (from: Configuration, to: Configuration): string => {
    const { resources, nodes, constraints, tags, alerts, acls } = changedElements(from, to);
    // An exact duplicate does not count as a changed element, but it makes its list longer.
    const lengths = [to.resources, to.nodes, to.constraints, to.tags, to.alerts].map(({ length }) => length);
    return JSON.stringify([
      lengths,
      resources.map(outline),
      nodes.map(({ id }) => id),
      constraints,
      tags,
      alerts,
      acls,
    ]);
  };
  return ids(before, after) !== ids(after, before);
}

const membersOf = ({ configuration }: Cib): Configuration['nodes'] =>
  configuration.nodes.filter(({ type }) => (type ?? 'member') === 'member');

function formProblems(cib: Cib): readonly Problem[] {
  const validate = validatorOf({ allErrors: true });
  return validate(cib) ? [] : (validate.errors ?? []).map((error) => toProblem(error, cib));
}

const referenceProblems = (configuration: Configuration): readonly Problem[] =>
  checkReferences(configuration).map((problem) => ({ ...problem, path: `configuration.${problem.path}` }));

// Compiling a schema takes tens of milliseconds, so it is deferred until the first document is validated.
const validators = new Map<boolean, ValidateFunction>();

function validatorOf({ allErrors = false } = {}): ValidateFunction {
  const known = validators.get(allErrors);
  if (known !== undefined) return known;
  const ajv = new Ajv({
    allErrors,
    discriminator: true,
    strict: true,
    strictRequired: false,
    strictTypes: false,
    // The schemas are part of this program and are tested. Validating them against the meta-schema would double the
    // compile time.
    meta: false,
    validateSchema: false,
    // These options make compilation faster. Documents are validated rarely, and in microseconds either way.
    inlineRefs: false,
    code: { optimize: false },
  });
  ajv.addSchema(named);
  const compiled = ajv.compile(cibSchema);
  validators.set(allErrors, compiled);
  return compiled;
}

function toProblem(error: ErrorObject, value: unknown): Problem {
  const extra = error.keyword === 'additionalProperties' ? `: ${String(error.params['additionalProperty'])}` : '';
  const choices = error.keyword === 'enum' ? `: ${(error.params['allowedValues'] as string[]).join(', ')}` : '';
  const advice =
    error.keyword === 'maxLength' ? { advice: 'shorten it; store large content in a file and configure its path' } : {};
  return {
    path: readablePath(error.instancePath, value),
    message: `${error.message ?? 'is invalid'}${extra}${choices}`,
    ...advice,
  };
}

/**
 * Converts a JSON pointer such as `/configuration/resources/3/id` into a path that uses element ids instead of indexes
 * where possible.
 */
function readablePath(pointer: string, value: unknown): string {
  let current: unknown = value;
  let path = '';
  for (const part of pointer.split('/').slice(1)) {
    const isElement = Array.isArray(current);
    current = (current as Record<string, unknown> | undefined)?.[part];
    const id = (current as { readonly id?: unknown } | undefined)?.id;
    path += isElement ? `[${typeof id === 'string' ? id : part}]` : `${path === '' ? '' : '.'}${part}`;
  }
  return path === '' ? 'the document' : path;
}
