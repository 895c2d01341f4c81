// Makes elements, and brings those on the screen up to date. A text only ever becomes a text node
// or the value of an attribute, so no name that a client has chosen is read as HTML.

const SVG = 'http://www.w3.org/2000/svg';
const SVG_TAGS = new Set(['svg', 'circle', 'g', 'line', 'polygon', 'polyline', 'rect', 'text']);

// A view writes `condition && part` for an optional child or attribute.
const isPresent = (value) => value != null && value !== false;

const flat = (children) => children.flat(Infinity).filter(isPresent);

function createElement(tag) {
  if (SVG_TAGS.has(tag)) {
    return document.createElementNS(SVG, tag);
  }
  return document.createElement(tag);
}

function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name === 'onclick') {
      element.onclick = value;
    } else if (isPresent(value)) {
      element.setAttribute(name, value);
    }
  }
  if (element.dataset.grow) {
    element.style.flexGrow = element.dataset.grow;
  }
}

// h('a.button', {href}, 'text', [more]). Null and false are left out. The attribute data-grow is
// the element's part of a bar, since the page's policy forbids the attribute style.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = createElement(tag);
  element.classList.add(...classes.filter(Boolean));

  const hasAttributes = children[0]?.constructor === Object;
  if (hasAttributes) {
    const attributes = children.shift();
    setAttributes(element, attributes);
  }
  element.append(...flat(children));
  return element;
}

function copyAttributes(old, fresh) {
  old.onclick = fresh.onclick;
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    // Whether a <details> is open is the reader's choice.
    if (name === 'open' || value === old.getAttribute(name)) {
      continue;
    }
    if (name === 'style') {
      old.style.flexGrow = fresh.style.flexGrow;
    } else if (value === null) {
      old.removeAttribute(name);
    } else {
      old.setAttribute(name, value);
    }
  }
}

// Returns the first node, of [first] and its later siblings, that can be updated to [fresh].
function findReusable(first, fresh) {
  for (let old = first; old; old = old.nextSibling) {
    if (old.nodeName === fresh.nodeName && old.dataset?.key === fresh.dataset?.key) {
      return old;
    }
  }
  return null;
}

function updateNode(old, fresh) {
  if (old instanceof Text) {
    // Even the same text, if it is assigned again, would end a selection.
    if (old.data !== fresh.data) {
      old.data = fresh.data;
    }
    return;
  }
  // Read this first: a <select> loses its value if update() moves its options to [old].
  const value = fresh.value;
  copyAttributes(old, fresh);
  update(old, [...fresh.childNodes]);

  const isBeingEdited = old === document.activeElement;
  if (old.matches('input, select') && !isBeingEdited) {
    old.value = value;
  }
}

// Changes only what differs, so focus, selection and what the reader has unfolded stay. An element
// with a data-key is matched only with one that has the same.
export function update(parent, ...children) {
  const wanted = flat(children);
  for (const [i, fresh] of wanted.entries()) {
    const old = findReusable(parent.childNodes[i], fresh);
    if (old === null) {
      parent.insertBefore(fresh, parent.childNodes[i] ?? null);
      continue;
    }
    // Remove the nodes before it, because moving it would take its focus away.
    while (parent.childNodes[i] !== old) {
      parent.childNodes[i].remove();
    }
    updateNode(old, fresh);
  }
  while (parent.childNodes.length > wanted.length) {
    parent.lastChild.remove();
  }
}
