/** Decides which fields the service form shows for what has been chosen so far, and at which of them a refusal belongs. */
import type { OptionField } from '@systole/api/console';

type Texts = Readonly<Partial<Record<string, string>>>;

/** Each kind has the options that define it. */
export const serviceKinds = {
  program: { label: 'A program: commands or systemd units', keys: ['commands', 'units'], implies: [] },
  compose: { label: 'A Compose project', keys: ['compose'], implies: ['compose'] },
  database: { label: 'A replicated database', keys: ['database'], implies: ['database'] },
  job: { label: 'A scheduled job', keys: ['commands', 'units', 'schedule'], implies: ['schedule'] },
} as const satisfies Record<string, { label: string; keys: readonly string[]; implies: readonly string[] }>;

export type ServiceKind = keyof typeof serviceKinds;

/** These exclude each other, and are presented as one choice. */
export const dataKeys: readonly string[] = ['no-data', 'shared-data', 'local-data', 'data'];

const isFilled = (texts: Texts, key: string): boolean => (texts[key] ?? '').trim() !== '';

export const kindOf = (texts: Texts): ServiceKind =>
  (['database', 'compose', 'job'] as const).find((kind) => isFilled(texts, serviceKinds[kind].implies[0])) ?? 'program';

export const dataChoiceOf = (texts: Texts): string => dataKeys.find((key) => isFilled(texts, key)) ?? '';

export interface Choices {
  readonly kind: ServiceKind;
  /** One of `dataKeys`, or empty. */
  readonly data: string;
  readonly texts: Texts;
}

const definingKeys: readonly string[] = Object.values(serviceKinds).flatMap(({ keys }) => keys);

/** Whether the option fits the kind of service. */
export function fitsKind({ key, contradicts = [], databases }: OptionField, { kind, texts }: Choices): boolean {
  const { keys, implies }: Readonly<Record<'keys' | 'implies', readonly string[]>> = serviceKinds[kind];
  if (definingKeys.includes(key)) return keys.includes(key);
  const { database = '' } = texts;
  if (kind === 'database' && database !== '' && databases?.includes(database) === false) return false;
  return !contradicts.some((other) => implies.includes(other));
}

/** The options that apply. What was typed into any other field is not part of the definition. */
export function applyingOptions(options: readonly OptionField[], choices: Choices): readonly OptionField[] {
  const { kind, data, texts } = choices;
  const fitting = options.filter((one) => fitsKind(one, choices) && (!dataKeys.includes(one.key) || one.key === data));
  const implied: readonly string[] = [...serviceKinds[kind].implies, data];
  const supported = (fields: readonly OptionField[]): readonly OptionField[] => {
    const isGiven = (key: string): boolean =>
      fields.some((one) => one.key === key) && (implied.includes(key) || isFilled(texts, key));
    const rest = fields.filter(({ requires }) => requires?.some(isGiven) ?? true);
    return rest.length === fields.length ? rest : supported(rest);
  };
  return supported(fitting);
}

interface Refusal {
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The errors of a refusal, by the key of their option. */
export function fieldErrors(refusal: Refusal | undefined): ReadonlyMap<string, string> {
  const { option, problems = [] } = (refusal?.details ?? {}) as {
    readonly option?: string;
    readonly problems?: readonly (string | { readonly option?: string; readonly cause: string })[];
  };
  return new Map([
    ...problems.flatMap((one) =>
      typeof one === 'string' || one.option === undefined ? [] : [[one.option, one.cause] as const],
    ),
    ...(option === undefined || refusal === undefined ? [] : [[option, refusal.message] as const]),
  ]);
}

const forcing = /\b([Uu]se|[Aa]dd|[Rr]epeat the command with) --force\b/g;

/** The daemon's messages also serve the shell. This names the button or the field instead of an option. */
export function inConsoleTerms(message: string, options: readonly OptionField[] = []): string {
  return message
    .replaceAll(forcing, (_, verb: string) => `${/^[A-Z]/.test(verb) ? 'Select' : 'select'} “Continue anyway”`)
    .replaceAll(/(systole [^\n;]*)|--([a-z][a-z-]+)(?: [A-Z]{3,})?/g, (whole, command?: string, flag?: string) => {
      const option = command === undefined ? options.find((one) => one.flag === flag) : undefined;
      return option === undefined ? whole : `“${option.label}”`;
    });
}
