- name: Quick start
  href: ../../README.md
- name: Manual
  href: ../../docs/README.md
- name: API
  href: ../../artifacts/docs/api/
