/**
 * Changes a CIB as Pacemaker's `cibadmin` is told to: by an element of its XML. What the element does not touch stays as it
 * is, because only the difference that it makes is applied.
 */
import { fail, type Result } from '@systole/kernel';
import { applyChange, diff } from '../changes/change.ts';
import type { Cib } from '../model/cib.ts';
import { withFencingAlias } from '../options/fencing-alias.ts';
import { treeOf } from './export.ts';
import { importCib, lossesOf } from './import.ts';
import type { Element } from './element.ts';
import { makeElement, parseTree } from './tree.ts';
import { writeXml } from './writer.ts';
import { selectNodes, type XPath } from './xpath.ts';

export interface XmlEdit {
  /**
   * `create`: it must not be there yet. `modify`: attributes and children are added to those that are there. `replace`: it
   * takes the place of the one that is there. `delete`: the first that has its name and all of its attributes goes.
   */
  readonly action: 'create' | 'modify' | 'replace' | 'delete';
  /** The section it belongs to, such as `constraints`; found by the element's name unless given. */
  readonly section?: string | undefined;
  /** The element, as XML. */
  readonly xml: string;
  /** `modify` creates what is not there. */
  readonly mayCreate?: boolean;
}

export interface XmlEditProblem {
  readonly code: 'unreadable' | 'invalid' | 'exists' | 'missing';
  readonly message: string;
}

/** Receives what an edit contains that has no effect. */
type Warn = (text: string) => void;

/** The CIB after an edit of its configuration; the same one if nothing changes. */
export function editCib(cib: Cib, edit: XmlEdit, warn?: Warn): Result<Cib, XmlEditProblem> {
  const wanted = parseTree(edit.xml);
  if (!wanted.ok) return unreadable(wanted.error.message);
  return editTree(cib, warn, (configuration) => change(configuration, wanted.value, edit));
}

/** What is done to the first element that a path selects; `deleteAll`: to each. */
export type SelectedEdit =
  | { readonly action: 'delete' | 'deleteAll' }
  | { readonly action: 'create' | 'modify' | 'replace'; readonly xml: string };

/** The same at a place of the configuration. */
export function editSelected(cib: Cib, path: XPath, edit: SelectedEdit, warn?: Warn): Result<Cib, XmlEditProblem> {
  const wanted = 'xml' in edit ? parseTree(edit.xml) : undefined;
  if (wanted?.ok === false) return unreadable(wanted.error.message);
  return editTree(cib, warn, (configuration, root) => {
    const selected = [...selectNodes(root, path)].slice(0, edit.action === 'deleteAll' ? undefined : 1);
    if (selected.length === 0) return { code: 'missing', message: 'nothing in the CIB fits that path' };
    for (const element of selected) {
      const found = find(configuration, (one) => one === element);
      if (wanted === undefined) found?.parent.children.splice(found.index, 1);
      else if (found === undefined)
        return { code: 'unreadable', message: `<${element.name}> is not inside of the configuration` };
      else if (edit.action === 'replace') found.parent.children.splice(found.index, 1, wanted.value);
      else if (edit.action === 'create') element.children.push(wanted.value);
      else merge(element, wanted.value);
    }
    return undefined;
  });
}

function editTree(
  cib: Cib,
  warn: Warn | undefined,
  edit: (configuration: Element, root: Element) => XmlEditProblem | undefined,
): Result<Cib, XmlEditProblem> {
  const written = writeXml(treeOf(withFencingAlias(cib)));
  const tree = parseTree(written);
  const configuration = tree.ok ? tree.value.children.find(({ name }) => name === 'configuration') : undefined;
  if (!tree.ok || configuration === undefined) return unreadable('the CIB has no configuration');
  const problem = edit(configuration, tree.value);
  if (problem !== undefined) return fail(problem);
  // Both go the same way, so that what is merely written otherwise is no difference.
  const [before, after] = [importCib(written), importCib(writeXml(tree.value))];
  if (!before.ok) return unreadable(before.error.message);
  if (!after.ok) return unreadable(after.error.message);
  const { refusal, warnings } = lossesOf(after.value, before.value);
  if (refusal !== undefined) return fail({ code: 'invalid', message: refusal });
  for (const text of warnings) warn?.(text);
  const applied = applyChange(cib, diff(before.value.cib, after.value.cib));
  return applied.ok ? applied : unreadable('the change does not fit what is there');
}

const unreadable = (message: string): Result<never, XmlEditProblem> => fail({ code: 'unreadable', message });

function change(configuration: Element, wanted: Element, edit: XmlEdit): XmlEditProblem | undefined {
  const section = edit.section ?? sectionOf(wanted.name);
  if (wanted.name === section && edit.action === 'replace') {
    const others = configuration.children.filter(({ name }) => name !== section);
    configuration.children = section === 'configuration' ? wanted.children : [...others, wanted];
    return undefined;
  }
  if (wanted.name === section) {
    for (const child of wanted.children) {
      const problem = change(configuration, child, { ...edit, section });
      if (problem !== undefined) return problem;
    }
    return undefined;
  }
  const found = find(configuration, (one) => (edit.action === 'delete' ? isLike(one, wanted) : isSame(one, wanted)));
  const called = `<${wanted.name} id="${wanted.attributes['id'] ?? ''}">`;
  if (edit.action === 'create' && found !== undefined)
    return { code: 'exists', message: `there is a ${called} already` };
  if (edit.action === 'delete') {
    found?.parent.children.splice(found.index, 1);
  } else if (found === undefined) {
    if (edit.action === 'replace' || (edit.action === 'modify' && edit.mayCreate !== true)) {
      return { code: 'missing', message: `there is no ${called}` };
    }
    if (section === undefined) {
      return { code: 'unreadable', message: `name the section that <${wanted.name}> belongs to (--scope)` };
    }
    let home = configuration.children.find(({ name }) => name === section);
    if (home === undefined) configuration.children.push((home = makeElement(section, {})));
    home.children.push(wanted);
  } else if (edit.action === 'replace') {
    found.parent.children.splice(found.index, 1, wanted);
  } else {
    merge(found.element, wanted);
  }
  return undefined;
}

const sections: Readonly<Record<string, RegExp>> = {
  constraints: /^(?:constraints|rsc_.*)$/,
  resources: /^(?:resources|primitive|group|clone|master|bundle|template)$/,
  nodes: /^nodes?$/,
  tags: /^tags?$/,
  crm_config: /^(?:crm_config|cluster_property_set)$/,
};
const sectionOf = (name: string): string | undefined =>
  Object.entries(sections).find(([, names]) => names.test(name))?.[0];

const isSame = (one: Element, other: Element): boolean =>
  one.name === other.name && one.attributes['id'] === other.attributes['id'];

const isLike = (one: Element, wanted: Element): boolean =>
  one.name === wanted.name &&
  Object.entries(wanted.attributes).every(([name, value]) => one.attributes[name] === value);

interface Found {
  readonly parent: Element;
  readonly index: number;
  readonly element: Element;
}

function find(parent: Element, fits: (element: Element) => boolean): Found | undefined {
  for (const [index, element] of parent.children.entries()) {
    const found = fits(element) ? { parent, index, element } : find(element, fits);
    if (found !== undefined) return found;
  }
  return undefined;
}

function merge(element: Element, wanted: Element): void {
  Object.assign(element.attributes, wanted.attributes);
  for (const child of wanted.children) {
    const own = element.children.find((one) => isSame(one, child));
    if (own === undefined) element.children.push(child);
    else merge(own, child);
  }
}
