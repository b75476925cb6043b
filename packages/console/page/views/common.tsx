/** Small parts that several pages are made of. */
import type { ConsoleStatus } from '@systole/api/console';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Refusal, ask } from '../interface.ts';
import { addressOf } from '../place.ts';

export type Tone = 'good' | 'bad' | 'warn' | 'note';

/** A state is never a colour alone. */
const signs: Readonly<Record<Tone, string>> = { good: '✔', bad: '✖', warn: '!', note: '·' };

export const Sign = ({ tone }: { readonly tone: Tone }): JSX.Element => (
  <span class={`sign ${tone}`} aria-hidden="true">
    {signs[tone]}
  </span>
);

/** The heading that a page begins with. It has the focus after a change of the page, so that screen readers begin there. */
export function Heading({ children }: { readonly children: ComponentChildren }): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null);
  // At once: a key that is pressed now is meant for what is shown now.
  useLayoutEffect(() => heading.current?.focus({ preventScroll: true }), []);
  return (
    <h1 tabIndex={-1} ref={heading}>
      {children}
    </h1>
  );
}

/** A command for a shell, with a button that copies it. */
export function Command({ text }: { readonly text: string }): JSX.Element {
  const [isCopied, setIsCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setIsCopied(true);
    setTimeout(() => setIsCopied(false), 2000);
  };
  return (
    <span class="command">
      <code>{text}</code>
      <button type="button" onClick={() => void copy()} aria-label={`Copy ${text}`}>
        {isCopied ? 'Copied' : 'Copy'}
      </button>
    </span>
  );
}

/** Where more is told about a resource or node. */
export const More = ({ name }: { readonly name: string }): JSX.Element => (
  <>
    <p class="links">
      <a href={addressOf('/timeline', { about: name })}>What happened?</a>{' '}
      <a href={addressOf('/configuration', { find: name })}>How is it configured?</a>
    </p>
    <p class="quiet">
      In a shell: <Command text={`systole explain ${name}`} />
    </p>
  </>
);

/** What stands above the columns of a table. */
export const Columns = ({ names }: { readonly names: readonly string[] }): JSX.Element => (
  <thead>
    <tr>
      {names.map((name) => (
        <th key={name} scope="col">
          {name}
        </th>
      ))}
    </tr>
  </thead>
);

const unfoldedMax = 8;

/** A list of which the first items are in sight: what stands below it must be in reach, too. */
export const Folded = ({ children }: { readonly children: readonly JSX.Element[] }): JSX.Element => (
  <>
    <ul class="plain">{children.slice(0, unfoldedMax)}</ul>
    {children.length > unfoldedMax && (
      <details>
        <summary>{children.length - unfoldedMax} more</summary>
        <ul class="plain">{children.slice(unfoldedMax)}</ul>
      </details>
    )}
  </>
);

/** Of a field whose text a phone must leave as it is typed. */
export const verbatim = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;

export interface Asked<T> {
  readonly answer?: T;
  readonly problem?: string;
}

/** Asks when the page is shown, and again when `version` changes; what was there stays until the next answer. */
export function useAnswer<T>(path: string, version = ''): Asked<T> {
  const [asked, setAsked] = useState<Asked<T>>({});
  useEffect(() => {
    const cancelled = new AbortController();
    ask<T>(path, cancelled.signal).then(
      (answer) => setAsked({ answer }),
      (error: unknown) => {
        if (!cancelled.signal.aborted) setAsked({ problem: error instanceof Refusal ? error.message : String(error) });
      },
    );
    return () => cancelled.abort();
  }, [path, version]);
  return asked;
}

/** One of a few things, chosen by its name. */
export function Choice({
  label,
  value,
  options,
  onChange,
}: {
  readonly label: string;
  readonly value: string;
  readonly options: Readonly<Record<string, string>>;
  readonly onChange: (value: string) => void;
}): JSX.Element {
  return (
    <label>
      {label}{' '}
      <select value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {Object.entries(options).map(([name, text]) => (
          <option key={name} value={name}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

/** Follows a value, but takes another one at most so often. */
export function useRested<T>(value: T, restMs: number): T {
  const [taken, setTaken] = useState({ value, at: Date.now() });
  useEffect(() => {
    if (value === taken.value) return undefined;
    const take = (): void => setTaken({ value, at: Date.now() });
    const timer = setTimeout(take, Math.max(0, taken.at + restMs - Date.now()));
    return () => clearTimeout(timer);
  }, [value, taken, restMs]);
  return taken.value;
}

/** Another configuration or state, another answer; a question that is replaced all the time would never get one. */
export const useStateVersion = ({ cibVersion, transition }: ConsoleStatus): string =>
  useRested(`${cibVersion} ${transition.state}`, 1500);
