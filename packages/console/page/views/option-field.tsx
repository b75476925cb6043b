/** The form field for one option of a `service` command. */
import type { OptionField } from '@systole/api/console';
import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { verbatim } from '../components/fields.tsx';
import { StatusLine } from '../components/status.tsx';
import { Message } from '../components/text.tsx';
import { hasLines } from '../model/service-definition.ts';

export type Offered = readonly (readonly [value: string, label: string])[];

interface FieldProps {
  /** The choices, if they are not those of the option. */
  readonly offered?: Offered | undefined;
  readonly option: OptionField;
  readonly text: string;
  readonly error: string | undefined;
  readonly onChange: (text: string) => void;
}

const answers: Readonly<Record<string, Offered>> = {
  flag: [
    ['', 'no'],
    ['true', 'yes'],
  ],
  switch: [
    ['', 'default'],
    ['true', 'yes'],
    ['false', 'no'],
  ],
};

export function Field({ option, text, error, onChange, ...given }: FieldProps): JSX.Element {
  const id = useId();
  const { label: title, kind, help, example, choices } = option;
  const value = example && `Example: ${example}`;
  const common = {
    id,
    value: text,
    'aria-describedby': `${id}-about`,
    'aria-invalid': error !== undefined,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) => onChange(event.currentTarget.value),
  };
  const offered =
    given.offered ??
    answers[kind] ??
    (kind === 'text'
      ? choices && ['', ...choices].map((one) => [one, one || (option.requires === undefined ? 'Choose…' : 'default')])
      : undefined);
  return (
    <div class="field">
      <label for={id}>{title}</label>
      {offered !== undefined ? (
        <select {...common}>
          {offered.map(([one, label]) => (
            <option key={one} value={one}>
              {label}
            </option>
          ))}
        </select>
      ) : hasLines(option) ? (
        <textarea {...common} {...verbatim} rows={Math.max(2, text.split('\n').length)} placeholder={value} />
      ) : (
        <input {...common} {...verbatim} placeholder={value} />
      )}
      <div id={`${id}-about`}>
        {error !== undefined && (
          <StatusLine tone="error">
            <p class="lines">
              <Message text={error} />
            </p>
          </StatusLine>
        )}
        <p class="muted">
          {help.charAt(0).toUpperCase()}
          {help.slice(1)}.{hasLines(option) && ' One on each line.'}
        </p>
      </div>
    </div>
  );
}
