/**
 * PURE. Validates image names.
 * Source: the grammar of github.com/distribution/reference.
 */

const LABEL = "[a-zA-Z0-9]+(?:-+[a-zA-Z0-9]+)*";
const REGISTRY = `(?:${LABEL}(?:\\.${LABEL})*|\\[[a-fA-F0-9:]+\\])(?::\\d+)?`;
const COMPONENT = "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*";
const TAG = "\\w[\\w.-]{0,127}";
const DIGEST = "[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}";
const NAME = new RegExp(
  `^(?:${REGISTRY}/)?${COMPONENT}(?:/${COMPONENT})*(?::${TAG})?(?:@${DIGEST})?$`,
);

/** @returns null if the name is valid */
export function imageNameProblem(image: string): string | null {
  if (NAME.test(image)) return null;
  const hint = NAME.test(image.toLowerCase()) ? ": repository name must be lowercase" : "";
  return `couldn't parse image name "${image}": invalid reference format${hint}`;
}
