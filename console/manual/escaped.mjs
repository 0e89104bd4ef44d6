// Makes a text safe in HTML, also as the value of an attribute.
const ENTITIES = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

export const escaped = (text) => text.replaceAll(/[&<>"]/g, (char) => ENTITIES[char]);
