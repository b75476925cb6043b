/** The part of the `xpath` package that we use. Its own declarations would add the DOM's globals to the whole project. */
interface XPathLibrary {
  parse(expression: string): { select(options: { readonly node: object }): object[] };
}

declare function loadXPathLibrary(): XPathLibrary;
export = loadXPathLibrary;
