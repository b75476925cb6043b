// CommonJS, because only `require` loads a module on first use and synchronously, from the sources and in a bundle alike.
module.exports = function loadXPathLibrary() {
  const library = require('xpath');
  // The library removes duplicates from a result by linear search, which takes seconds for the history of a large cluster.
  library.XNodeSet.prototype.addArray = function addArray(nodes) {
    this.nodes = [...new Set(this.nodes.concat(nodes))];
    this.size = this.nodes.length;
    this.tree = null;
  };
  return library;
};
