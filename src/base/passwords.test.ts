import assert from "node:assert/strict";
import { test } from "node:test";
import { hidePasswords, withoutLogin } from "./passwords.ts";

test("a login is hidden, whatever its password holds", () => {
  for (const password of ["secret", "1234", "a,b", "a b", "a@b", "a/b#c?d", "a:b", "a'b", ""]) {
    assert.equal(hidePasswords(`'https://root:${password}@db:2379' is wrong`), "'https://***@db:2379' is wrong");
    assert.equal(withoutLogin(`https://root:${password}@db:2379`), "https://***@db:2379");
    assert.equal(withoutLogin(`unix:///run/db,root:${password}@db`), "***@db");
  }
  assert.equal(hidePasswords("'root:secret@db:2379' is wrong"), "'***@db:2379' is wrong");
});

test("keys, names, paths and hints keep their @", () => {
  const sockets = "db:2379,unix:///run/etcd@1.sock";
  assert.equal(withoutLogin(sockets), sockets);
  const members = "etcd@1=http://a:2380,etcd@2=http://[::1]:2380,etcd@3=http://c:2380";
  for (const text of [sockets, members, "the key 'user:ada@example.org'", "s3://bucket/a:b@c", "http://USER:PASSWORD@HOST:PORT"]) {
    assert.equal(hidePasswords(text), text);
  }
});
