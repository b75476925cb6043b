/** XPath 1.0 over our element trees, for `cibadmin --xpath` and access control lists. The `xpath` package does the evaluation. */
import { fail, ok, type Result } from '@systole/kernel';
import loadXPathLibrary from './xpath-library.cjs';

/** Any tree of elements: one that was parsed, or one that is about to be written. */
export interface XmlNode<T> {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string | undefined>>;
  readonly children?: readonly T[];
}

/**
 * The daemon evaluates expressions from any user, and nested predicates take polynomial time. An evaluation may therefore visit
 * each element this many times on average, plus a fixed allowance for small documents.
 */
const visitsPerElementMax = 40;
const extraVisitsMax = 500_000;

let library: ReturnType<typeof loadXPathLibrary> | undefined;

/** Checks the syntax of an expression, and that its result is a set of nodes. */
export function checkXPath(expression: string): Result<undefined, string> {
  const selected = selectNodes({ name: 'cib', attributes: {} }, expression);
  return selected.ok ? ok(undefined) : selected;
}

/** The selected elements, in document order. As in Pacemaker, a selected attribute stands for its element. */
export const selectNodes = <T extends XmlNode<T>>(root: T, expression: string): Result<readonly T[], string> =>
  selectorFor(root)(expression);

/** Prepares a tree for several expressions. The tree must not change in between. */
export function selectorFor<T extends XmlNode<T>>(root: T): (expression: string) => Result<readonly T[], string> {
  const document = new DomNode<T>(documentNode, '#document', undefined, { size: 0, visitsLeft: 0 });
  return (expression) => {
    if (document.firstChild === null) document.append(root);
    const { tree } = document;
    tree.visitsLeft = tree.size * visitsPerElementMax + extraVisitsMax;
    try {
      library ??= loadXPathLibrary();
      const nodes = library.parse(expression).select({ node: document }) as DomNode<T>[];
      return ok([...new Set(nodes.map((node) => (node.ownerElement ?? node).source ?? root))]);
    } catch (error) {
      if (tree.visitsLeft < 0)
        return fail(`the XPath expression "${expression}" is too expensive; simplify its predicates`);
      return fail(`"${expression}" is not an XPath expression that selects elements: ${(error as Error).message}`);
    }
  };
}

const elementNode = 1;
const attributeNode = 2;
const documentNode = 9;

/** The part of a DOM node that the library reads. */
class DomNode<T extends XmlNode<T>> {
  readonly #type: number;
  readonly nodeName: string;
  readonly localName: string;
  readonly namespaceURI = null;
  readonly tree: { size: number; visitsLeft: number };
  readonly ownerDocument: DomNode<T>;
  readonly ownerElement: DomNode<T> | null;
  readonly parentNode: DomNode<T> | null;
  firstChild: DomNode<T> | null = null;
  nextSibling: DomNode<T> | null = null;
  previousSibling: DomNode<T> | null = null;
  nodeValue: string | null = null;
  source: T | undefined;
  /** Position in document order. Attributes have fractions after that of their element. */
  #position = 0;
  #lastChild: DomNode<T> | null = null;
  #attributes: readonly DomNode<T>[] | undefined;

  constructor(type: number, name: string, owner: DomNode<T> | undefined, tree: DomNode<T>['tree']) {
    this.#type = type;
    this.nodeName = name;
    this.localName = name;
    this.tree = tree;
    this.ownerDocument = owner?.ownerDocument ?? this;
    this.ownerElement = type === attributeNode ? (owner ?? null) : null;
    this.parentNode = type === attributeNode ? null : (owner ?? null);
  }

  append(source: T): void {
    const child = new DomNode(elementNode, source.name, this, this.tree);
    child.source = source;
    child.#position = ++this.tree.size;
    child.previousSibling = this.#lastChild;
    if (this.#lastChild === null) this.firstChild = child;
    else this.#lastChild.nextSibling = child;
    this.#lastChild = child;
    for (const grandchild of source.children ?? []) child.append(grandchild);
  }

  /** The library reads this for every node that it considers, so the visits are counted here. */
  get nodeType(): number {
    if (--this.tree.visitsLeft < 0) throw new RangeError('too many visits');
    return this.#type;
  }

  get attributes(): { readonly length: number; item(index: number): DomNode<T> | undefined } {
    const given = this.source?.attributes ?? {};
    const all = (this.#attributes ??= Object.keys(given)
      .filter((name) => given[name] !== undefined)
      .map((name, index, names) => {
        const attribute = new DomNode(attributeNode, name, this, this.tree);
        attribute.nodeValue = given[name] ?? '';
        attribute.#position = this.#position + (index + 1) / (names.length + 1);
        return attribute;
      }));
    return { length: all.length, item: (index) => all[index] };
  }

  compareDocumentPosition(other: DomNode<T>): number {
    const [preceding, following] = [0x02, 0x04];
    return other.#position < this.#position ? preceding : following;
  }

  getAttributeNS(_namespace: null, name: string): string | null {
    return this.getAttribute(name);
  }

  getAttribute(name: string): string | null {
    return this.source?.attributes[name] ?? null;
  }
}
