// The findings of the node's health checks.
import { h } from "./dom.js";

// Returns the style and the content of a banner.
export const bannerOf = ({ severity, cause, remedy }) => [severity === "error" ? "bad" : "busy", h("b", null, `${cause} `), remedy];
