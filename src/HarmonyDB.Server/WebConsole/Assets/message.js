// Shows what an Akka.NET serializer wrote. A message is { serializer, manifest, payload, error }.
import { el, notice } from './dom.js';
import { visible } from './format.js';
import { valueView } from './value.js';

/** Akka.NET's JSON and HarmonyDB's typed JSON. They keep the type in the JSON, and write no manifest. */
const TYPED_SERIALIZERS = [1, 4056];
export const TYPE_SEARCH_BYTES = 4096;
const LEADING_TYPE = /^{(?:"\$id":"\d+",)?"\$type":"([^"\\]*)"/;

const TOKENS = new RegExp([
  /{"\$":"[IFM](-?\d+(?:\.\d+)?(?:E[+-]?\d+)?)"}/,
  /"\$type":"([^"\\]*)"/,
  /("\$id":"\d+",)/,

  // Any other string is matched whole, so that nothing inside it is replaced.
  /"(?:[^"\\]|\\.)*"/,
].map(pattern => pattern.source).join('|'), 'g');

/** The type without namespaces and assemblies. A manifest that is not a .NET type is left whole. */
export function shortType(message) {
  const type = storedType(message);
  return visible(isDotNetType(type) ? withoutAssemblies(type).replace(/[^<>, ]+/g, lastName) : type);
}

export const messageView = message => [
  message.error && notice(message.error),
  el('p.mono', {}, visible(withoutAssemblies(storedType(message)))),
  valueView(message.payload, TYPED_SERIALIZERS.includes(message.serializer) ? plainJson : undefined),
];

function storedType({ manifest, payload }) {
  return manifest || (LEADING_TYPE.exec(new TextDecoder().decode(payload.subarray(0, TYPE_SEARCH_BYTES)))?.[1] ?? '');
}

// Works on the tokens: parsing would round 64-bit numbers and decimals.
function plainJson(json) {
  const hasReferences = json.includes('"$ref":');
  return json.replace(TOKENS, (token, number, type, id) =>
    number ?? (type ? `"$type":"${withoutAssemblies(type)}"` : id && !hasReferences ? '' : token));
}

const isDotNetType = type => /^[\p{L}\w.+`[\]]+, /u.test(type);

const lastName = name => name.split(/[.+]/).at(-1);

// "Shop.Batch`1[[Shop.Sold, Shop]], Shop" becomes "Shop.Batch<Shop.Sold>".
const withoutAssemblies = type => (isDotNetType(type)
  ? type.replace(/`\d+/g, '').replaceAll('[[', '<')
    .replace(/, [^[\]]+(]]|],\[)?/g, (_, end) => (end === ']]' ? '>' : end ? ', ' : ''))
  : type);
