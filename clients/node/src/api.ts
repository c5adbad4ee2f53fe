// Short names for the generated types.

import type { components, paths } from "./openapi.js";

/** The types of the HTTP API, such as `Schemas["Entry"]`. */
export type Schemas = components["schemas"];

/** Identifies one generation of a message. */
export type Ref = Schemas["Ref"];

/** A code of the server, or one that the client raises; see the README. */
export type ErrorCode =
  | Schemas["ErrorCode"]
  | "unreachable"
  | "bad_response"
  | "outcome_lost"
  | "abandoned"
  | "reaped"
  | "stuck"
  | "suspect";

type Json<T> = { content: { "application/json": T } };

type Routes<Method extends "get" | "post"> = {
  [Path in keyof paths as paths[Path] extends Record<Method, object>
    ? Path extends `/v1/${infer Name}` ? Name : never
    : never]: paths[Path][Method];
};

export type Gets = Routes<"get">;
export type Posts = Routes<"post">;

export type Query<Operation> = Operation extends { parameters: { query?: infer T } } ? T : never;
export type Body<Operation> = Operation extends { requestBody: Json<infer T> } ? T : never;
export type Reply<Operation> = Operation extends { responses: { 200: Json<infer T> } } ? T : never;
