/** Icons from the Lucide set, drawn inline. They are decorative: text next to them always carries the meaning. */
import type { IconNode } from 'lucide';
import { h, type JSX } from 'preact';

export const Icon = ({ of, class: extra = '' }: { readonly of: IconNode; readonly class?: string }): JSX.Element => (
  <svg class={`icon ${extra}`} viewBox="0 0 24 24" aria-hidden="true">
    {of.map(([tag, attributes]) => h(tag, attributes))}
  </svg>
);

/** The product's mark and name. The mark is inline so that it survives the loss of the serving node. */
export const Logo = (): JSX.Element => (
  <span class="logo">
    <svg viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" />
      <path d="M5 17h5l3-8 5 15 3-7h6" />
    </svg>
    Systole
  </span>
);
