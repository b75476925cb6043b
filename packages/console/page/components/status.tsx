/** Status indicators. Each tone has its own icon, so state never depends on colour alone. */
import { CircleCheck, CircleMinus, CircleQuestionMark, CircleX, LoaderCircle, TriangleAlert } from 'lucide';
import type { ComponentChildren, JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { StaleContext } from '../cluster.ts';
import type { Tone } from '../model/states.ts';
import { Icon } from './icon.tsx';

const icons = { ok: CircleCheck, warning: TriangleAlert, error: CircleX, busy: LoaderCircle, neutral: CircleMinus };

export function StatusIcon({ tone }: { readonly tone: Tone }): JSX.Element {
  const isUnknown = useContext(StaleContext) && (tone === 'ok' || tone === 'busy');
  return <Icon of={isUnknown ? CircleQuestionMark : icons[tone]} class={`status ${isUnknown ? 'neutral' : tone}`} />;
}

interface Props {
  readonly tone: Tone;
  readonly children: ComponentChildren;
}

export const Badge = ({ tone, children }: Props): JSX.Element => (
  <span class={`badge ${tone}`}>
    <StatusIcon tone={tone} />
    {children}
  </span>
);

/** A line of text with a status icon. */
export const StatusLine = ({ tone, children }: Props): JSX.Element => (
  <div class="status-line">
    <StatusIcon tone={tone} />
    <div>{children}</div>
  </div>
);

/** A bar divided in proportion to `parts`. Decorative: the numbers must be given next to it. */
export const Meter = ({ parts }: { readonly parts: readonly (readonly [Tone, number])[] }): JSX.Element => (
  <div class="meter" aria-hidden="true">
    {parts.map(([tone, count], index) => (
      <span key={index} class={tone} style={{ flexGrow: count }} />
    ))}
  </div>
);
