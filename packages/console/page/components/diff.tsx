/** A configuration diff: removed lines start with `-`, added lines with `+`. */
import type { JSX } from 'preact';

export const Diff = ({ text }: { readonly text: string }): JSX.Element => (
  <pre class="diff">
    {text
      .trimEnd()
      .split('\n')
      .map((line, index) => (
        <span key={index} class={line.startsWith('+') ? 'added' : line.startsWith('-') ? 'removed' : ''}>
          {line}
          {'\n'}
        </span>
      ))}
  </pre>
);
