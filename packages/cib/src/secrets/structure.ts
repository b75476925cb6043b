/** Masks the secrets in a CIB or any part of one. Output is rendered from the result. */
import { allPrimitives } from '../configuration/primitives.ts';
import type { Cib } from '../model/cib.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { Primitive } from '../model/resources.ts';
import type { NodeState } from '../model/status.ts';
import { hidden, type Mask, Secret } from '../secret-values/secret.ts';
import { maskValue } from '../secret-values/values.ts';

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

/** Masks a webhook URL entirely, because anyone who knows it can post to it. */
export const maskRecipient = (value: string, mask: Mask = () => hidden): string =>
  /^https?:\/\//i.test(value) ? mask(new Secret(value)) : maskValue('', value, mask);

/** Selects, by their ids, the elements whose secrets stay readable. */
type IsExempt = (id: string) => boolean;

const isExempted = ({ id }: Readonly<Record<string, unknown>>, isExempt: IsExempt | undefined): boolean =>
  typeof id === 'string' && isExempt?.(id) === true;

/** The data may have any shape, because a change is masked before it is validated. */
export function maskSecrets<T>(data: T, mask: Mask = () => hidden, isExempt?: IsExempt): T {
  if (Array.isArray(data)) return data.map((element: unknown) => maskSecrets(element, mask, isExempt)) as T;
  if (!isRecord(data) || isExempted(data, isExempt)) return data;
  const { name, value } = data;
  if (typeof name === 'string' && typeof value === 'string') return { ...data, value: maskValue(name, value, mask) };
  const fields = Object.entries(data).map(([key, field]) => {
    // A procedure's input is JSON in a string, and may contain changes of parameters.
    if (key === 'input' && 'progress' in data) return [key, hidden];
    if (key === 'container' && isRecord(field)) return [key, maskFields(field, mask)];
    const masked = maskSecrets(field, mask, isExempt);
    if (key !== 'recipients' || !Array.isArray(masked)) return [key, masked];
    const recipient = (one: unknown): unknown =>
      isRecord(one) && typeof one['value'] === 'string' && !isExempted(one, isExempt)
        ? { ...one, value: maskRecipient(one['value'], mask) }
        : one;
    return [key, masked.map(recipient)];
  });
  return Object.fromEntries(fields) as T;
}

const maskFields = (fields: object, mask: Mask): object =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? maskValue(name, value, mask) : value,
    ]),
  );

/** The secrets that `maskSecrets` replaces, in the order of their places. */
export function secretsIn(data: unknown): readonly Secret[] {
  const found: Secret[] = [];
  maskSecrets(data, (secret) => {
    found.push(secret);
    return hidden;
  });
  return found;
}

/** The parameters that the agents mark as private, by resource. The operation history lists them. */
function privateParameters(status: Cib['status']): ReadonlyMap<string, ReadonlySet<string>> {
  const names = new Map<string, ReadonlySet<string>>();
  for (const { id, operations } of status.nodes.flatMap(({ history }) => history)) {
    // `user` is listed for every agent that marks nothing.
    const listed = operations.flatMap(({ secureParameters }) => secureParameters?.split(' ') ?? []);
    const own = new Set(listed.filter((name) => name !== '' && name !== 'user'));
    if (own.size > 0) names.set(resourceIdOf(id), own.union(names.get(resourceIdOf(id)) ?? new Set()));
  }
  return names;
}

interface MaskOptions {
  readonly mask?: Mask;
  readonly isExempt?: IsExempt;
  /** The whole status, if that of the CIB is filtered. */
  readonly status?: Cib['status'];
}

/** Like `maskSecrets`, and also masks private parameters and removes the digests that would let a reader guess a secret. */
export function maskCib(cib: Cib, { mask = () => hidden, isExempt, status = cib.status }: MaskOptions = {}): Cib {
  const masked = maskSecrets(cib, mask, isExempt);
  const names = privateParameters(status);
  const withPrivate = (data: unknown, isPrivate?: ReadonlySet<string>): unknown => {
    if (Array.isArray(data)) return data.map((element) => withPrivate(element, isPrivate));
    if (!isRecord(data) || isExempted(data, isExempt)) return data;
    const { id, kind, name, value } = data;
    if (typeof name === 'string' && typeof value === 'string')
      return isPrivate?.has(name) === true ? { ...data, value: maskValue('password', value, mask) } : data;
    const own = kind === 'primitive' ? names.get(id as string) : isPrivate;
    return Object.fromEntries(Object.entries(data).map(([key, field]) => [key, withPrivate(field, own)]));
  };
  const resources = withPrivate(masked.configuration.resources) as Cib['configuration']['resources'];
  return withoutGuessableDigests({ ...masked, configuration: { ...masked.configuration, resources } });
}

/** A digest covers all parameters, so with the others it would confirm a guess of a masked one. */
function withoutGuessableDigests(cib: Cib): Cib {
  const { resources } = cib.configuration;
  const maskedNames = ({ parameters, template }: Primitive): readonly string[] =>
    [...parameters, ...(resources.find(({ id }) => id === template)?.parameters ?? [])]
      .flatMap(({ pairs }) => pairs)
      .flatMap(({ name = '', value = '' }) => (value.includes(hidden) ? [name] : []));
  const masked = new Map(allPrimitives(resources).map((primitive) => [primitive.id, maskedNames(primitive)]));
  if (masked.values().every((names) => names.length === 0)) return cib;
  const strip = (state: NodeState): NodeState => ({
    ...state,
    transientAttributes: state.transientAttributes.map((set) => ({
      ...set,
      pairs: set.pairs.filter(({ name = '' }) => !name.startsWith('#digests-')),
    })),
    history: state.history.map((history) => {
      const names = masked.get(resourceIdOf(history.id)) ?? [];
      if (names.length === 0) return history;
      const operations = history.operations.map(
        ({ digest: _all, restartDigest: _restart, secureDigest, ...record }) => {
          const excluded = record.secureParameters?.split(' ') ?? [];
          const isSafe = secureDigest !== undefined && names.every((name) => excluded.includes(name));
          return isSafe ? { ...record, secureDigest } : record;
        },
      );
      return { ...history, operations };
    }),
  });
  return { ...cib, status: { ...cib.status, nodes: cib.status.nodes.map(strip) } };
}
