/** Messages from the daemon, and shell commands. */
import { Check, Copy } from 'lucide';
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ClusterContext } from '../cluster.ts';
import { hasPlaceholder, segmentsOf } from '../model/commands.ts';
import { Icon } from './icon.tsx';

const copiedMs = 2000;

/** A shell command with a button that copies it. */
export function Command({ text }: { readonly text: string }): JSX.Element {
  const [result, setResult] = useState('');
  const copy = async (): Promise<void> => {
    setResult(
      await navigator.clipboard.writeText(text).then(
        () => 'Copied',
        () => 'Copy failed',
      ),
    );
    setTimeout(() => setResult(''), copiedMs);
  };
  return (
    <span class="command">
      <code>{text}</code>
      <button type="button" onClick={() => void copy()} aria-label={`Copy ${text}`} title="Copy">
        <Icon of={result === 'Copied' ? Check : Copy} />
      </button>
      <span aria-live="polite">{result}</span>
    </span>
  );
}

interface MessageProps {
  readonly text: string;
  /** The text starts with a verb, even if a resource has the same name. */
  readonly isInstruction?: boolean;
}

/** The daemon sends lower-case fragments. This capitalizes one, unless it starts with a name, and sets its commands as code. */
export function Message({ text, isInstruction = false }: MessageProps): JSX.Element {
  const names = useContext(ClusterContext)?.names;
  const capitalized = (part: string): string =>
    part.replace(/^[a-z]+(?=[ ,:;] ?[^\d]|$)/, (word) =>
      !isInstruction && names?.has(word) === true ? word : `${word.charAt(0).toUpperCase()}${word.slice(1)}`,
    );
  return (
    <>
      {segmentsOf(text).map(({ text: part, isCommand }, index) => {
        if (!isCommand) return index === 0 ? capitalized(part) : part;
        const isComplete = part.includes(' ') && !hasPlaceholder(part);
        return isComplete ? <Command key={index} text={part} /> : <code key={index}>{part}</code>;
      })}
    </>
  );
}

function scrollToEnd(element: HTMLElement | null): void {
  element?.scrollTo({ top: element.scrollHeight });
}

/** Output of a program. It scrolls, so it must be reachable by keyboard. */
export const Output = ({
  label,
  lines,
  isAtEnd = false,
}: {
  readonly label: string;
  readonly lines: readonly string[];
  /** Scrolls to the last line. */
  readonly isAtEnd?: boolean;
}): JSX.Element => (
  <figure class="output">
    <figcaption>{label}</figcaption>
    <pre tabIndex={0} key={isAtEnd ? lines.at(-1) : ''} ref={isAtEnd ? scrollToEnd : null}>
      {lines.join('\n')}
    </pre>
  </figure>
);
