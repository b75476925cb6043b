/** Form controls for filters. */
import { Search } from 'lucide';
import type { ComponentChildren, JSX } from 'preact';
import { Icon } from './icon.tsx';

/** Attributes that stop a phone from correcting or capitalizing the input. */
export const verbatim = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;

export const Filters = ({ children }: { readonly children: ComponentChildren }): JSX.Element => (
  <form class="filters" onSubmit={(event) => event.preventDefault()}>
    {children}
  </form>
);

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export const Select = ({
  label,
  value,
  options,
  onChange,
}: FieldProps & { readonly options: readonly (readonly [value: string, text: string])[] }): JSX.Element => (
  <select aria-label={label} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
    {options.map(([name, text]) => (
      <option key={name} value={name}>
        {text}
      </option>
    ))}
  </select>
);

/** `list`: the id of a `datalist` with suggestions. */
export const SearchField = ({ label, value, onChange, list }: FieldProps & { readonly list?: string }): JSX.Element => (
  <span class="search">
    <Icon of={Search} />
    <input
      type="search"
      {...verbatim}
      {...(list === undefined ? {} : { list })}
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  </span>
);
