/** The released path of `agents/lab/examples/search_weights.ts`. */
import "../../lab/examples/search_weights.ts";
