/** Masks the values of edits and conflicts. Their path in the CIB says what they are. */
import { defined } from '@systole/kernel';
import type { Edit, Json, Path } from './edit.ts';
import { maskRecipient, maskSecrets } from '../secrets/structure.ts';
import { maskValue } from '../secret-values/values.ts';

type Fields = Readonly<Record<string, unknown>>;

const elementAt = (root: unknown, path: Path): unknown =>
  path.reduce((parent, step) => {
    if (typeof step === 'string') return (parent as Fields | undefined)?.[step];
    return Array.isArray(parent) ? parent.find((one: Fields | null) => one?.['id'] === step.id) : undefined;
  }, root);

/** Masks a value for `path` in `cib`, or an element for the list there. */
export function maskAt(cib: unknown, path: Path, value: Json | undefined): Json | undefined {
  const key = path.findLast((step) => typeof step === 'string') ?? '';
  if (key === 'recipients' && !Array.isArray(value)) return maskSecrets({ recipients: [value] }).recipients[0];
  if (typeof value !== 'string') return maskSecrets({ [key]: value })[key];
  if (path.at(-2) === 'container') return maskValue(key, value);
  if (key !== 'value') return value;
  if (path.at(-3) === 'recipients') return maskRecipient(value);
  const name = elementAt(cib, [...path.slice(0, -1), 'name']);
  return maskValue(typeof name === 'string' ? name : 'secret', value);
}

/** The edits from `before` to `after`, for output. */
export const maskEdits = (edits: readonly Edit[], before: unknown, after: unknown): readonly Edit[] =>
  edits.map((edit) =>
    edit.type === 'set'
      ? {
          ...edit,
          ...defined({ before: maskAt(before, edit.path, edit.before), after: maskAt(after, edit.path, edit.after) }),
        }
      : { ...edit, value: maskAt(after, edit.path, edit.value) as Json },
  );
