/** The `<pacemaker-result>` document that Pacemaker's tools print with `--output-as=xml`. */
import type { XmlOutput } from '@systole/cib';

const descriptions: Readonly<Record<number, string>> = {
  0: 'OK',
  1: 'Error occurred',
  2: 'Invalid parameter',
  3: 'Unimplemented',
  4: 'Insufficient privileges',
  5: 'Not installed',
  6: 'Not configured',
  7: 'Not running',
  8: 'Promoted',
  9: 'Failed in promoted role',
  64: 'Incorrect usage',
  65: 'Invalid data given',
  66: 'Input file not available',
  67: 'User does not exist',
  68: 'Host does not exist',
  69: 'Necessary service unavailable',
  70: 'Internal software bug',
  71: 'Operating system error occurred',
  72: 'System file not available',
  73: 'Cannot create output file',
  74: 'I/O error occurred',
  75: 'Temporary failure, try again',
  76: 'Protocol violated',
  77: 'Insufficient privileges',
  78: 'Invalid configuration',
  100: 'Fatal error occurred, will not respawn',
  101: 'System panic required',
  102: 'Not connected',
  103: 'Update was older than existing configuration',
  104: 'Digest mismatch',
  105: 'No such object',
  106: 'Quorum required',
  107: 'Operation not safe',
  108: 'Requested item already exists',
  109: 'Multiple items match request',
  110: 'Requested item has expired',
  111: 'Requested item is not yet in effect',
  112: 'Could not determine status',
  113: 'Not applicable under current conditions',
  124: 'Timeout occurred',
  190: 'Service is active but might fail soon',
  191: 'Service is promoted but might fail soon',
  193: 'No exit status available',
};

/** Pacemaker's text for an exit status; undefined if it has none. */
export const describeExitCode = (code: number): string | undefined => descriptions[code];

export const element = (
  name: string,
  attributes: XmlOutput['attributes'] = {},
  children: readonly XmlOutput[] = [],
): XmlOutput => ({ name, attributes, children });

export const textElement = (name: string, content: string, attributes: XmlOutput['attributes'] = {}): XmlOutput => ({
  name,
  attributes,
  content,
});

/** A list element, omitted if it is empty. */
export const listed = (
  name: string,
  children: readonly XmlOutput[],
  attributes: XmlOutput['attributes'] = {},
): readonly XmlOutput[] => (children.length === 0 ? [] : [element(name, attributes, children)]);

/** `request` is the command line. */
export function resultElement(
  request: string,
  children: readonly XmlOutput[],
  code = 0,
  errors: readonly string[] = [],
): XmlOutput {
  const details = errors.map((text) => textElement('error', text));
  const status = element(
    'status',
    { code: String(code), message: describeExitCode(code) ?? 'Unknown exit status' },
    listed('errors', details),
  );
  return element('pacemaker-result', { 'api-version': '2.25', request }, [...children, status]);
}
