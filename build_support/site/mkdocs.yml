# generate.py adds the folders and the navigation.
site_name: Highwater
use_directory_urls: false # the pages also work as files
theme:
  name: material
  font: false # the theme would load its fonts from Google
  features: [navigation.indexes]
extra:
  generator: false
extra_css: [site.css]
plugins: [search]
markdown_extensions:
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
