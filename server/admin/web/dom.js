// Makes elements, and brings those on the screen up to date. A text only ever becomes a text node
// or the value of an attribute, so no name that a client has chosen is read as HTML.

const SVG = 'http://www.w3.org/2000/svg'
const SVG_TAGS = new Set(['svg', 'polygon', 'polyline'])

const flat = children => children.flat(Infinity).filter(child => child != null && child !== false)

// h('a.button', {href}, 'text', [more]). Null and false are left out. The attribute data-grow is
// the element's part of a bar, since the page's policy forbids the attribute style.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.')
  const element = SVG_TAGS.has(tag) ? document.createElementNS(SVG, tag) : document.createElement(tag)
  const attributes = children[0]?.constructor === Object ? children.shift() : {}
  element.classList.add(...classes.filter(Boolean))
  for (const [name, value] of Object.entries(attributes)) {
    if (name === 'onclick') element.onclick = value
    else if (value != null && value !== false) element.setAttribute(name, value)
  }
  if (element.dataset.grow) element.style.flexGrow = element.dataset.grow
  element.append(...flat(children))
  return element
}

function copyAttributes(old, fresh) {
  old.onclick = fresh.onclick
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name)
    if (name === 'open' || value === old.getAttribute(name)) continue
    if (name === 'style') old.style.flexGrow = fresh.style.flexGrow
    else if (value === null) old.removeAttribute(name)
    else old.setAttribute(name, value)
  }
}

// Changes only what differs, so focus, selection and what the reader has unfolded stay. An element
// with a data-key is matched only with one that has the same.
export function update(parent, ...children) {
  const same = (a, b) => a.nodeName === b.nodeName && a.dataset?.key === b.dataset?.key
  const wanted = flat(children)
  wanted.forEach((fresh, i) => {
    let old = parent.childNodes[i]
    while (old && !same(old, fresh)) old = old.nextSibling
    if (!old) return parent.insertBefore(fresh, parent.childNodes[i] ?? null)
    while (parent.childNodes[i] !== old) parent.childNodes[i].remove()
    if (old instanceof Text) {
      if (old.data !== fresh.data) old.data = fresh.data
      return
    }
    const value = fresh.value
    copyAttributes(old, fresh)
    update(old, [...fresh.childNodes])
    if (old.matches('input, select') && old !== document.activeElement) old.value = value
  })
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove()
}
